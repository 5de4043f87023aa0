/**
 * `tiered`: third-party clients read across the tier boundary from an S3 server, and Kafka's tools
 * report the same as on Kafka with its test tiered storage.
 */
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { S3_SKIP_REASON, startS3Server } from "../../support/s3_server.ts";
import { isKafka } from "../tested_broker.ts";
import { COMMITTED_READERS, FRANZ_GO } from "../clients/mod.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { cached, dataDirectory, emptyDirectory } from "../paths.ts";
import { requireRecords } from "../records/lines.ts";
import { type Report, requireSame } from "../report.ts";
import { TIERED_COMMANDS, TOPIC, writeCommandFiles } from "./tiered_commands.ts";
import {
  waitForEviction,
  writeCodecTopics,
  writeTopic,
  writeTransactions,
} from "./tiered_topics.ts";
import { ToolPair } from "./tool_pair.ts";

/** Both brokers get Kafka's plugin configs, which Takhin must ignore. */
const commonConfigs = (directory: string) => ({
  "remote.log.storage.system.enable": "true",
  "remote.log.storage.manager.class.name":
    "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
  "remote.log.storage.manager.class.path": `${cached("tiered-storage")}/*`,
  "remote.log.metadata.manager.listener.name": "PLAINTEXT",
  "rsm.config.dir": joinPath(directory, "remote"),
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
  "rlmm.config.remote.log.metadata.topic.replication.factor": "1",
  "rlmm.config.remote.log.metadata.topic.min.isr": "1",
  "remote.log.manager.task.interval.ms": "200",
  "log.retention.check.interval.ms": "200",
  "log.initial.task.delay.ms": "0",
  "transaction.state.log.num.partitions": "1",
});

export async function tiered(report: Report, tools: KafkaTools): Promise<void> {
  if (S3_SKIP_REASON !== null) return report.skip("all checks", S3_SKIP_REASON);
  const directory = await emptyDirectory(dataDirectory("tiered"));
  const site = (name: string, extra = {}) => {
    const path = joinPath(directory, name);
    return createSite(path, { ...commonConfigs(path), ...extra });
  };
  await using s3 = await startS3Server();
  const takhinSite = await site("takhin", {
    "takhin.remote.url": `s3://${s3.bucket}/compat`,
    "takhin.remote.endpoint": s3.endpoint,
  });
  await using takhin =
    await (isKafka ? startKafka(takhinSite) : startTakhin(takhinSite, { ...s3.env }));
  await using kafka = await startKafka(await site("kafka"));
  const isWritten = await report.check(`both brokers tier the topic ${TOPIC}`, async () => {
    for (const node of [kafka, takhin]) {
      await writeCommandFiles(node.site);
      await writeTopic(node, TOPIC, "none");
    }
    for (const node of [kafka, takhin]) await waitForEviction(node, TOPIC);
  });
  await checkReaders(takhin, directory, report);
  if (isWritten) await new ToolPair({ kafka, takhin }, tools, report).compareAll(TIERED_COMMANDS);
  await report.check("the broker shuts down gracefully", () => takhin.stop());
  await kafka.kill();
  if (report.isSmall) return report.notRun("Kafka on the broker's data directory");
  await report.check("Kafka starts on the broker's data directory", async () => {
    await using successor = await startKafka(takhinSite);
    const args = ["--bootstrap-server", successor.bootstrap, "--topic", TOPIC];
    requireSame(await tools.mustRun("kafka-get-offsets", args), `${TOPIC}:0:1001\n`, "end offset");
  });
}

async function checkReaders(node: RunningNode, directory: string, report: Report): Promise<void> {
  const expected = await writeCodecTopics(node);
  expected.set("transactions", await writeTransactions(node, "transactions"));
  const topics = [...expected.keys()];
  const isEvicted = await report.check("only the active segments stay local", async () => {
    for (const topic of topics) await waitForEviction(node, topic);
  });
  if (!isEvicted) return;
  for (const reader of COMMITTED_READERS) {
    const name = `${reader.name} reads ${topics.join(", ")} from both tiers`;
    if (reader.name === FRANZ_GO.name && !systemFiles.exists(cached("franz-go/client"))) {
      report.skip(name, "Go is not installed");
      continue;
    }
    await report.check(name, async () => {
      const output = await emptyDirectory(joinPath(directory, reader.name));
      for await (const [topic, lines] of reader.read(node.bootstrap, topics, output)) {
        requireRecords(lines, expected.get(topic)!);
      }
    });
  }
}
