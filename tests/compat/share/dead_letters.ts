/** Compares dead letters (KIP-1191) with Apache Kafka's, and moves pending ones between the brokers. */
import { joinPath } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { type RunningNode, startKafka } from "../../support/processes/running_node.ts";
import { type Report, requireSame } from "../report.ts";
import { startBrokerUnderTest } from "../tested_broker.ts";
import {
  brokerLetters,
  checkArchivingResumes,
  checkFailedJobs,
  checkFailedWrite,
  leaveArchiving,
} from "./dead_letter_cases.ts";

const CONFIGS = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.heartbeat.interval.ms": "500",
  "group.share.assignment.interval.ms": "0",
};

async function checkQueue(
  report: Report,
  title: string,
  { bootstrap }: RunningNode,
): Promise<void> {
  await report.check(
    `dead letters, ${title}: one for each failed job`,
    () => checkFailedJobs(bootstrap),
  );
  await report.check(
    `dead letters, ${title}: a failed write loses no job`,
    () => checkFailedWrite(bootstrap),
  );
}

export async function compareDeadLetters(directory: string, report: Report): Promise<void> {
  const siteFor = (name: string) => createSite(joinPath(directory, name), CONFIGS);
  const site = await siteFor("kafka");
  {
    await using kafka = await startKafka(site);
    await using takhin = await startBrokerUnderTest(await siteFor("takhin"));
    for (const isCopying of [false, true]) {
      await report.check(
        `dead letters ${isCopying ? "with" : "without"} copies equal Kafka's`,
        async () => {
          const [actual, expected] = await Promise.all(
            [takhin, kafka].map(({ bootstrap }) => brokerLetters(bootstrap, isCopying)),
          );
          requireSame(actual, expected, "the dead letters");
        },
      );
    }
    await checkQueue(report, "Kafka", kafka);
    await leaveArchiving(kafka.bootstrap, "from-kafka");
    await Promise.all([kafka.stop(), takhin.stop()]);
  }
  await report.checkInOrder({
    "Takhin writes Kafka's pending dead letters": async () => {
      await using node = await startBrokerUnderTest(site);
      await checkArchivingResumes(node.bootstrap, "from-kafka");
      await leaveArchiving(node.bootstrap, "from-takhin");
      await node.stop();
    },
    "Kafka writes Takhin's pending dead letters": async () => {
      await using node = await startKafka(site);
      await checkArchivingResumes(node.bootstrap, "from-takhin");
    },
  });
  // At this level, Kafka accepts the dead-letter configs and ignores them.
  await using upgraded = await startKafka(await siteFor("upgraded"), ["--feature=share.version=1"]);
  await checkQueue(report, "Kafka at share.version 1", upgraded);
}
