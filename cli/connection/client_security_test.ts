import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { run } from "../testing/run.ts";

const MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule";

Deno.test("--command-config: commands connect with TLS and authenticate as the configured user", async () => {
  await using node = await TestBroker.start({
    "listeners": "SASL_SSL://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_SSL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "initial.users": "alice:pw",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": testdataPath("tls/server.pem"),
  });
  const path = await Deno.makeTempFile({ suffix: ".properties" });
  const list = async (password: string, authority: string) => {
    const properties = {
      "security.protocol": "SASL_SSL",
      "sasl.mechanism": "SCRAM-SHA-512",
      "sasl.jaas.config": `${MODULE} required username="alice" password="${password}";`,
      "ssl.truststore.type": "PEM",
      "ssl.truststore.location": testdataPath(authority),
    };
    const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\n`);
    await Deno.writeTextFile(path, lines.join(""));
    return await run("topic", "list", "-b", `localhost:${node.port}`, "--command-config", path);
  };
  try {
    assertEquals(await list("pw", "tls/ca.crt"), { code: 0, out: "", err: "" });
    const badPassword = await list("x", "tls/ca.crt");
    assert(
      badPassword.code !== 0 && badPassword.err.includes("invalid credentials"),
      badPassword.err,
    );
    const untrusted = await list("pw", "tls/stranger.pem");
    assert(untrusted.code !== 0 && untrusted.err.includes("cannot connect"), untrusted.err);
    assert(untrusted.err.includes("add its CA to the truststore"), untrusted.err);
  } finally {
    await Deno.remove(path);
  }
});
