/** Follows docs/start/testcontainers.md with Testcontainers' own Kafka module for Node.js. */
import { cp } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { assertEquals } from "../../lib/testing/assert.ts";
import { shellWord } from "../../lib/text/printable.ts";
import type { Check } from "../compat/report.ts";
import { CondaPackage } from "../support/conda_package.ts";
import { codeBlocks } from "../support/guides/code_blocks.ts";
import { mustDownload, outputOf } from "../support/processes/run.ts";
import { PROJECT } from "../support/processes/spawn.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { buildAsInGuide } from "./container_image.ts";
import type { Guest } from "./guest.ts";

const GUIDE = "docs/start/testcontainers.md";
const DIRECTORY = "/srv/testcontainers";

/** Testcontainers needs a newer Node.js than Debian has. */
const NODE = new CondaPackage("nodejs", "22.22.3");

const ROUND_TRIP = `
import { Kafka, logLevel } from "kafkajs";

async function roundTrip(options) {
  const config = { ...options, connectionTimeout: 60_000, logLevel: logLevel.NOTHING };
  // Retries would hide a broker that is not ready yet.
  const admin = new Kafka({ ...config, retry: { retries: 0 } }).admin();
  await admin.connect();
  await admin.disconnect();
  const client = new Kafka(config);
  const producer = client.producer();
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value: "hello" }] });
  await producer.disconnect();
  const consumer = client.consumer({ groupId: "billing", maxWaitTimeInMs: 500 });
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  const { message } = await new Promise((eachMessage) => consumer.run({ eachMessage }));
  console.log(String(message.value));
  await consumer.disconnect();
}`;

/** Adds a secure listener to the guide's example. The module derives its mode from the tag. */
function withSaslSsl(example: string, tag: string): string {
  const listener = `.withSaslSslListener({
    port: 9096,
    sasl: { mechanism: "SCRAM-SHA-512", user: { name: "app", password: "secret" } },
    keystore: { content: readFileSync("server.p12"), passphrase: "changeit" },
  })`;
  return `import { readFileSync } from "node:fs";
    ${example.replace(/:[\d.]+"\)/, `:${tag}")${listener}`)}
    await roundTrip({
      brokers: [kafka.getHost() + ":" + kafka.getMappedPort(9096)],
      ssl: { ca: readFileSync("ca.crt") },
      sasl: { mechanism: "scram-sha-512", username: "app", password: "secret" },
    });`;
}

/** Copies only the program and the libraries that it loads, because the guest's disk is slow. */
async function copyNode(to: TemporaryDirectory): Promise<void> {
  await NODE.install();
  const node = await Deno.realPath(NODE.program("node"));
  await cp(node, to.join("bin/node"));
  for (const [, library] of (await outputOf(["ldd", node])).matchAll(/=> (.+) \(/g)) {
    if (!library.startsWith(resolve(node, "../.."))) continue;
    await cp(await Deno.realPath(library), to.join(`lib/${basename(library)}`));
  }
}

async function install(guest: Guest): Promise<void> {
  await using project = await TemporaryDirectory.create();
  await cp(`${PROJECT}tests/guest/testcontainers`, project.path, { recursive: true });
  await mustDownload(["npm", "ci", "--ignore-scripts", "--no-audit", "--prefer-offline"], {
    cwd: project.path,
  });
  await copyNode(project);
  await guest.copy(["."], DIRECTORY, project.path);
  await guest.copy(["ca.crt", "server.p12"], DIRECTORY, `${PROJECT}tests/testdata/tls`);
  await buildAsInGuide(guest, GUIDE);
}

/** `source` starts a container named `kafka`, and calls `roundTrip`. */
async function runExample(guest: Guest, source: string): Promise<void> {
  const program = shellWord([ROUND_TRIP, source, "await kafka.stop();"].join("\n"));
  // The guest cannot pull Ryuk, the image that removes abandoned containers.
  const output = await guest.shell(`cd ${DIRECTORY}
    TESTCONTAINERS_RYUK_DISABLED=true DEBUG=testcontainers:containers \\
      bin/node --input-type=module --eval ${program}`);
  assertEquals(output, "hello\n");
}

export function testcontainers(guest: Guest): Record<string, Check> {
  const [example] = codeBlocks(GUIDE, "js");
  return {
    "Testcontainers is installed": () => install(guest),
    "Testcontainers: the guide's example serves KafkaJS": () =>
      runExample(guest, `${example}await roundTrip({ brokers });`),
    "Testcontainers: SASL_SSL works in KRaft mode": () =>
      runExample(guest, withSaslSsl(example, "8.0.0")),
    "Testcontainers: SASL_SSL works in ZooKeeper mode": async () => {
      await guest.shell("docker tag takhin takhin:7.9.0");
      await runExample(guest, withSaslSsl(example, "7.9.0"));
    },
  };
}
