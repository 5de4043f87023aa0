import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FakeBroker } from "../../peers/testing/fake_broker.ts";
import { ConfigError } from "../../config/parse.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { compressionId } from "../../protocol/records/compression/compression.ts";
import { readClientConfig } from "./client_config.ts";
import { lines, run } from "../testing/run.ts";

/** Calls `use` with a temporary file that contains the text. */
async function withFile<T>(text: string, use: (path: string) => T | Promise<T>): Promise<T> {
  const path = await Deno.makeTempFile({ prefix: "takhin_", suffix: ".properties" });
  try {
    await Deno.writeTextFile(path, text);
    return await use(path);
  } finally {
    await Deno.remove(path);
  }
}

/** Returns the parsed config and warnings. Replaces the file's path with `PATH` in messages. */
function read(text: string) {
  return withFile(text, (path) => {
    const warnings: string[] = [];
    const config = readClientConfig(path, (line) => warnings.push(line.replace(path, "PATH")));
    return { config, warnings };
  });
}

function rejectionOf(text: string): Promise<string> {
  return withFile(text, (path) => {
    const { message } = assertThrows(() => readClientConfig(path, () => {}), ConfigError);
    return message.replace(path, "PATH");
  });
}

Deno.test("--command-config: reads supported keys and accepts others", async () => {
  const text = "bootstrap.servers=a:1,b:2\nclient.id = audit \nrequest.timeout.ms=5000\n" +
    "compression.type=zstd\ngroup.id=g\nacks=all\nclient.rack=r\ndelivery.timeout.ms=1\n";
  assertEquals(await read(text), {
    config: {
      bootstrapServers: "a:1,b:2",
      clientId: "audit",
      requestTimeoutMs: 5000,
      deliveryTimeoutMs: 1,
      compression: compressionId("zstd"),
    },
    warnings: [],
  });
  assertEquals((await read("isolation.level=read_committed")).config, { readsCommitted: true });
  const { warnings } = await read("\nbootstrap.server=a:1\n");
  assertEquals(warnings, [
    "PATH:2: unknown key bootstrap.server is ignored; did you mean bootstrap.servers?",
  ]);
});

Deno.test("--command-config: an invalid delivery.timeout.ms is ignored with a warning", async () => {
  assertEquals(await read("client.id=a\ndelivery.timeout.ms=2m\n"), {
    config: { clientId: "a" },
    warnings: [
      'PATH:2: delivery.timeout.ms is ignored: "2m" is not a number of milliseconds from 0 to 2147483647',
    ],
  });
});

Deno.test("--command-config: security settings are never silently ignored", async () => {
  const cases = [
    ["client.id=a\nssl.truststore.location=/a", "ssl.truststore.location"],
    ["sasl.jaas.config=secret", "sasl.jaas.config"],
  ];
  for (const [text, key] of cases) {
    const message = await rejectionOf(text);
    const line = text.split("\n").length;
    assert(message.startsWith(`PATH:${line}: ${key}: it has no effect`), message);
    assert(!message.includes("secret"), message);
  }
  const plaintext = "ssl.truststore.location=/a\nsecurity.protocol=plaintext\n";
  assertEquals(await read(plaintext), { config: {}, warnings: [] });
});

Deno.test("--command-config: an invalid value is reported with its file, line and key", async () => {
  const cases = [
    ["bootstrap.servers=nowhere", '"nowhere" is not of the form host:port'],
    ["request.timeout.ms=5s", '"5s" is not a number of milliseconds'],
    ["compression.type=rar", '"rar" is not one of none, gzip'],
  ];
  for (const [text, problem] of cases) {
    const message = await rejectionOf(`# a\n${text}`);
    assert(message.startsWith(`PATH:2: ${text.split("=")[0]}: ${problem}`), message);
  }
  const { code, err } = await run("topic", "list", "--command-config", "/does/not/exist");
  assertEquals([code, lines(err).length], [2, 1]);
  assert(err.includes("--command-config: cannot read /does/not/exist"), err);
});

Deno.test("--command-config: provides bootstrap.servers, unless --bootstrap-server overrides it", async () => {
  const respond = () => ({ brokers: [], topics: [{ name: "t", partitions: [] }] });
  await using named = FakeBroker.listen().on(Metadata, respond);
  await using other = FakeBroker.listen().on(Metadata, respond);
  const text = `bootstrap.servers=${named.address}\nclient.id=audit\n`;
  await withFile(text, async (path) => {
    const list = ["topic", "list", "--command-config", path];
    assertEquals(await run(...list), { code: 0, out: "t\n", err: "" });
    assertEquals((await run(...list, "-b", other.address)).code, 0);
  });
  assertEquals(named.received.map(({ clientId }) => clientId), ["audit"]);
  assertEquals(other.received.map(({ clientId }) => clientId), ["audit"]);
});

Deno.test("--command-config: an unknown key must not leave a connection plaintext or unverified", async () => {
  const cases = [
    "securty.protocol=SSL",
    "SECURITY_PROTOCOL=SASL_SSL",
    "producer.security.protocol=SSL",
    "security.protocol=SSL\nssl.truststore.locaton=/a",
    "security.protocol=SSL\nssl.ca.location=/a",
    "security.protocol=SSL\nsl.truststore.location=/a",
    "security.protocol=SASL_SSL\nsasl.mechanisms=PLAIN",
    "security.protocol=SASL_SSL\nsecurity.protocol=SASL_PLAINTEXT",
  ];
  for (const text of cases) {
    const lines = text.split("\n");
    const message = await rejectionOf(text);
    assert(message.startsWith(`PATH:${lines.length}: ${lines.at(-1)!.split("=")[0]}`), message);
  }
  const { config } = await read(
    "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\njava.security.auth.login.config=/a\n" +
      "schema.registry.ssl.truststore.location=/b\ngroup.protocol=consumer\n",
  );
  assertEquals([...config.security!.entries.keys()], [
    "security.protocol",
    "sasl.mechanism",
    "java.security.auth.login.config",
  ]);
});
