import { assertEquals } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { type Environment, ImageFiles } from "./image.ts";
import { localAddress } from "./local_address.ts";
import { kraftNode } from "./testing/image.ts";

const TWO = {
  KAFKA_LISTENERS: "HOST://:9092,BROKER://:9093",
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "HOST:PLAINTEXT,BROKER:PLAINTEXT",
  KAFKA_INTER_BROKER_LISTENER_NAME: "BROKER",
};

Deno.test("localAddress() returns a reachable client listener with the client's protocol", async () => {
  await using root = await TemporaryDirectory.create();
  const cases: [Environment, protocol: string, address: string | undefined][] = [
    [{}, "PLAINTEXT", undefined],
    [{ TAKHIN_LISTENERS: "PLAINTEXT://kafka:9092" }, "PLAINTEXT", "kafka:9092"],
    [{ KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:29092" }, "PLAINTEXT", "127.0.0.1:29092"],
    [
      kraftNode("KAFKA_CFG_", { LISTENERS: "CONTROLLER://:9092,PLAINTEXT://:1" }),
      "PLAINTEXT",
      "127.0.0.1:1",
    ],
    [{ KAFKA_LISTENERS: "PLAINTEXT://kafka:1,SSL://kafka:2" }, "ssl", "kafka:2"],
    [TWO, "PLAINTEXT", "127.0.0.1:9093"],
    [{ ...TWO, KAFKA_ADVERTISED_LISTENERS: "HOST://localhost:9092" }, "PLAINTEXT", undefined],
    [{ ...TWO, KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: "HOST:SSL,BROKER:SSL" }, "SSL", undefined],
  ];
  for (const [environment, protocol, expected] of cases) {
    const warnings: string[] = [];
    const address = localAddress(
      environment,
      protocol,
      (text) => warnings.push(text),
      new ImageFiles(root.path),
    );
    assertEquals([address, warnings], [expected, []], JSON.stringify(environment));
  }
});
