/**
 * Measures client latency during long-running broker operations, with a probe that sends 20
 * Metadata requests per second.
 */
import { AlterReplicaLogDirs } from "../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { requireNoError } from "../../client/cluster.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { LatencyProbe } from "../../tests/support/load/latency_probe.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { Broker } from "../brokers/broker.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { below, Results } from "../results.ts";
import {
  createPreparedDirectory,
  inRounds,
  MIB,
  type Part,
  scaled,
  withoutWarmup,
} from "./part.ts";

const MAX_LATENCY_TARGET = below(100, "under 100 ms");

const TOPICS = 1000;
/** The size of the topic that is moved. */
const MOVED_BYTES = 256 * MIB;
const MOVED_TOPIC = "moved";
/** How long the probe runs after a restart. */
const AFTER_START_MS = 2000;
const POLL_INTERVAL_MS = 50;

/** Configures two log directories, and a metadata snapshot every few hundred topics. */
const settings = (directory: string) => ({
  "log.dirs": directories(directory).join(","),
  "metadata.log.max.record.bytes.between.snapshots": "50000",
});

const directories = (directory: string) =>
  ["data", "more"].map((name) => joinPath(directory, name));

/** Moves the topic to the other log directory, and resolves when the move is complete. */
function move(broker: Broker, directory: string): Promise<void> {
  return broker.withClient(async (client) => {
    const currentLogDir = async () => {
      const topics = [{ topic: MOVED_TOPIC, partitions: [0] }];
      const { results } = await client.request(DescribeLogDirs, { topics });
      const replicas = results.flatMap(({ logDir, topics }) =>
        topics.flatMap(({ partitions }) =>
          partitions.map(({ isFutureKey }) => [logDir, isFutureKey])
        )
      );
      return replicas.length === 1 && replicas[0][1] === false ? replicas[0][0] : null;
    };
    const from = await currentLogDir();
    const path = directories(directory).find((each) => each !== from)!;
    const { results } = await client.request(AlterReplicaLogDirs, {
      dirs: [{ path, topics: [{ name: MOVED_TOPIC, partitions: [0] }] }],
    });
    requireNoError(results[0].partitions[0].errorCode);
    while (await currentLogDir() !== path) await sleep(POLL_INTERVAL_MS);
  });
}

export const responsiveness: Part = async (context) => {
  const count = scaled(context, TOPICS);
  const movedBytes = scaled(context, MOVED_BYTES);
  const results = new Results(
    "Latency during long-running operations",
    `A client sends 20 Metadata requests per second while one request creates ${count} ` +
      `topics (which triggers metadata snapshots), while a ${Math.ceil(movedBytes / MIB)} MiB ` +
      "topic moves to another log directory, after a restart with all these topics, and while " +
      "they are deleted. Each round starts a new broker.",
  );
  const names = Array.from({ length: count }, (_, i) => `topic-${i}`);
  const kinds = context.brokers.map((kind) => kind.with(settings));
  await inRounds(withoutWarmup(context), kinds, async (kind) => {
    const directory = await createPreparedDirectory(context, kind);
    let broker = await Broker.start(kind, directory);
    const measureDuring = async (operation: string, work: () => Promise<unknown>) => {
      await using probe = await LatencyProbe.start(broker.address);
      await work();
      const { medianMs, longestMs } = await probe.stats();
      results.record({ name: `${operation}: median`, unit: "ms" }, kind.name, medianMs);
      const longest = {
        name: `${operation}: max`,
        unit: "ms",
        digits: 0,
        target: MAX_LATENCY_TARGET,
      };
      results.record(longest, kind.name, longestMs);
    };
    await measureDuring("topic creation", () => broker.createTopics(names, 1));
    await broker.createTopic(MOVED_TOPIC);
    await fillTopic(broker, MOVED_TOPIC, 1, movedBytes);
    await measureDuring("replica move", () => move(broker, directory));
    await broker.stop();
    broker = await Broker.start(kind, directory);
    await measureDuring("after restart", () => sleep(AFTER_START_MS));
    await measureDuring("topic deletion", () => broker.deleteTopics(names));
    await broker.kill();
    await Deno.remove(directory, { recursive: true });
  });
  return results;
};
