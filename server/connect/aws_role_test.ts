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
