import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { isWithheldFromPlugins } from "./aws_role.ts";

Deno.test("isWithheldFromPlugins: with role locations, AWS credentials must be shared by name", () => {
  const withheld = (locations: string, shared: string): string[] => {
    const config = new BrokerConfig(checkBrokerConfigs([
      ["takhin.connect.s3.role.locations", locations],
      ["takhin.connect.secret.variables", shared],
    ]));
    return ["AWS_SECRET_ACCESS_KEY", "AWS_REGION", "TOKEN"]
      .filter((name) => isWithheldFromPlugins(config, name));
  };
  assertEquals(withheld("s3://lake", "AWS_*"), ["AWS_SECRET_ACCESS_KEY"]);
  assertEquals(withheld("s3://lake", "AWS_SECRET_ACCESS_KEY"), []);
  assertEquals(withheld("", ""), []);
});

Deno.test("isWithheldFromPlugins: the credentials of the store's cloud must be shared by name", () => {
  const withheld = (url: string, shared: string): string[] => {
    const config = new BrokerConfig(checkBrokerConfigs([
      ["takhin.remote.url", url],
      ["takhin.connect.secret.variables", shared],
    ]));
    return ["AZURE_STORAGE_KEY", "AZURE_STORAGE_ACCOUNT", "GOOGLE_APPLICATION_CREDENTIALS"]
      .filter((name) => isWithheldFromPlugins(config, name));
  };
  assertEquals(withheld("az://logs", "AZURE_*"), ["AZURE_STORAGE_KEY"]);
  assertEquals(withheld("az://logs", "AZURE_STORAGE_KEY"), []);
  assertEquals(withheld("gs://logs", ""), ["GOOGLE_APPLICATION_CREDENTIALS"]);
  assertEquals(withheld("s3://logs", ""), []);
});
