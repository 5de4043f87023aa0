/** `kafka_releases`: runs the commands and `takhin/streams` against old and current releases of Apache Kafka. */
import { ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/codecs.ts";
import {
  checkCommand,
  COMMAND_CASES,
  type CommandCase,
  type Runner,
  type Target,
  writeCommandInputs,
} from "../../support/client/client_commands.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { freePort, HOST } from "../../support/processes/ports.ts";
import { startKafka, startKafkaRelease } from "../../support/processes/running_node.ts";
import { spawn } from "../../support/processes/spawn.ts";
import { takhinInvocation } from "../../support/processes/takhin.ts";
import { APPLICATION_CONFIGS } from "../../support/streams/application_fixture.ts";
import { countAcrossRestart } from "../../support/streams/restart_case.ts";
import { installKafkaRelease } from "../install/mod.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { ZOOKEEPER_RELEASE, ZooKeeperSite } from "../zookeeper_mode.ts";

const KRAFT_RELEASE = "3.9.1";
const CURRENT_RELEASE = "4.4";
const CONFIGS = { ...APPLICATION_CONFIGS, "super.users": "User:ANONYMOUS" };

const run: Runner = async (...args) => {
  const [command, options] = takhinInvocation(args);
  const { code, stdout, stderr } = await spawn(command, {
    ...options,
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
};

async function checkCommands(
  report: Report,
  target: Target,
  cases: readonly CommandCase[],
): Promise<void> {
  for (const each of cases) {
    await report.check(`${target.release}: ${each[0]}`, () => checkCommand(run, target, each));
  }
}

async function checkClients(report: Report, target: Target): Promise<void> {
  await writeCommandInputs(target);
  if (!report.isSmall) await checkCommands(report, target, COMMAND_CASES);
  await report.check(`${target.release}: streams`, () => countAcrossRestart(target.bootstrap));
}

/** The broker converts what a producer without idempotence writes to the topic's format. */
async function checkMessageFormats(target: Target): Promise<void> {
  const check = (...each: CommandCase) => checkCommand(run, target, each);
  using cluster = new ClusterClient({ bootstrapServers: target.bootstrap });
  const values: string[] = [];
  await check("topic create old --config message.format.version=0.9.0", /old/);
  for (const format of ["0.9.0", "0.10.2", "2.8"]) {
    await check(`topic alter old --config message.format.version=${format}`, /old/);
    for (
      const compression of [Compression.NONE, Compression.GZIP, Compression.SNAPPY, Compression.LZ4]
    ) {
      const added = [0, 1, 2].map((i) => `${values.length + i}`);
      const inputs = added.map((text) => ({
        value: new TextEncoder().encode(text),
        timestamp: Date.now(),
      }));
      const topicData = [{
        name: "old",
        partitionData: [{ index: 0, records: buildBatch(inputs, { compression }) }],
      }];
      await cluster.withRetries(async () => {
        const { responses } = await cluster.sendToLeader("old", 0, Produce, {
          acks: -1,
          timeoutMs: 30_000,
          topicData,
        });
        requireNoError(responses[0].partitionResponses[0].errorCode);
      });
      values.push(...added);
    }
    if (format !== "2.8") {
      await check("produce old --file DIR/lines", /message\.format\.version/, { fails: true });
    }
  }
  const { out } = await run(
    "consume",
    "old",
    "--offset",
    "4",
    "--format",
    "%o=%v,",
    "-b",
    target.bootstrap,
  );
  assertEquals(out, values.slice(4).map((each) => `${each}=${each},`).join(""));
  await check("export old --format csv --output DIR/old.csv", /36 records/);
  await check("export old --output DIR/old.jsonl", /36 records/);
  await check("import orders DIR/old.jsonl", /36 records/);
  await check("consume old --group old --offset beginning", new RegExp(`^${values.join("\n")}\n`));
}

/** The clients connect to the second broker, because it does not forward requests to the controller. */
async function checkZooKeeperMode(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("kafka_releases/zookeeper"));
  const site = new ZooKeeperSite(directory);
  const addresses = [1, 2].map(() => `${HOST}:${freePort()}`);
  await using _zooKeeper = await site.startZooKeeper();
  const startBroker = (id: number) =>
    site.startBroker(id, addresses[id - 1], {
      ...CONFIGS,
      "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
      "offsets.topic.replication.factor": "2",
      "transaction.state.log.replication.factor": "2",
    });
  await using first = await startBroker(1);
  await using _second = await startBroker(2);
  const target = { bootstrap: addresses[1], release: ZOOKEEPER_RELEASE, directory };
  await checkClients(report, target);
  await report.check("message formats v0, v1 and v2 in one log", () => checkMessageFormats(target));
  await checkCommands(report, target, [["cluster rebalance --replication-factor 2", /./]]);
  await first.stop();
  await checkCommands(report, target, [
    ["cluster status", /controller 2[^]*\n +1 .* down/, { polls: true }],
    ["cluster wait --timeout 3", /node 1 is fenced or down/, { fails: true }],
  ]);
}

async function checkKraftMode(report: Report, release: string): Promise<void> {
  const directory = await emptyDirectory(dataDirectory(`kafka_releases/${release}`));
  const site = await createSite(directory, {
    ...CONFIGS,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  });
  await using kafka =
    await (release === CURRENT_RELEASE ? startKafka(site) : startKafkaRelease(release, site));
  await checkClients(report, { bootstrap: kafka.bootstrap, release, directory });
}

export async function kafkaReleases(report: Report): Promise<void> {
  if (report.isSmall) report.notRun("the commands, older releases");
  else {
    for (const release of [ZOOKEEPER_RELEASE, KRAFT_RELEASE]) {
      await installKafkaRelease(release, (line) => report.note(line));
    }
    await checkZooKeeperMode(report);
    await checkKraftMode(report, KRAFT_RELEASE);
  }
  await checkKraftMode(report, CURRENT_RELEASE);
}
