/**
 * How long other clients wait while a broker does something long: a probe asks it for Metadata 20 times a
 * second meanwhile.
 */
import { AlterReplicaLogDirs } from "../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { requireNoError } from "../../client/cluster.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { AnswerProbe } from "../../tests/support/load/latency_probe.ts";
import { Broker } from "../brokers/broker.ts";
import { fillTopic } from "../loads/fill_topic.ts";
import { below, Results } from "../results.ts";
import { inRounds, MIB, type Part, pause, preparedFolder, scaled } from "./part.ts";

const LONGEST = below(100, "under 100 ms");

const TOPICS = 2000;
/** What the topic that is moved holds, in bytes. */
const MOVED_BYTES = 256 * MIB;
const MOVED_TOPIC = "moved";
/** How long a broker is asked after its start, in milliseconds. */
const AFTER_START_MS = 2000;
const LOOK_MS = 50;

/** Two directories, and a snapshot after what a few hundred topics take. */
const settings = (folder: string) => ({
  "log.dirs": directories(folder).join(","),
  "metadata.log.max.record.bytes.between.snapshots": "50000",
});

const directories = (folder: string) => ["data", "more"].map((name) => joinPath(folder, name));

/** Moves the topic to the other directory, and fulfils once it is there. */
function move(broker: Broker, folder: string): Promise<void> {
  return broker.withClient(async (client) => {
    const placeOf = async () => {
      const topics = [{ topic: MOVED_TOPIC, partitions: [0] }];
      const { results } = await client.ask(DescribeLogDirs, { topics });
      const replicas = results.flatMap(({ logDir, topics }) =>
        topics.flatMap(({ partitions }) =>
          partitions.map(({ isFutureKey }) => [logDir, isFutureKey])
        )
      );
      return replicas.length === 1 && replicas[0][1] === false ? replicas[0][0] : null;
    };
    const from = await placeOf();
    const path = directories(folder).find((each) => each !== from)!;
    const { results } = await client.ask(AlterReplicaLogDirs, {
      dirs: [{ path, topics: [{ name: MOVED_TOPIC, partitions: [0] }] }],
    });
    requireNoError(results[0].partitions[0].errorCode);
    while (await placeOf() !== path) await pause(LOOK_MS);
  });
}

export const responsiveness: Part = async (context) => {
  const count = scaled(context, TOPICS);
  const movedBytes = scaled(context, MOVED_BYTES);
  const results = new Results(
    "Answers beside long work",
    `How long a client waits for Metadata that asks 20 times a second, while ${count} topics are made with ` +
      `one request, with snapshots of the metadata in between; while one topic of ${
        Math.ceil(movedBytes / MIB)
      } MiB ` +
      "moves to another log directory; after a start with all of them; while they are deleted.",
  );
  const names = Array.from({ length: count }, (_, i) => `topic-${i}`);
  const kinds = context.brokers.map((kind) => kind.with(settings));
  await inRounds(context, kinds, async (kind, _round, counts) => {
    const folder = await preparedFolder(context, kind);
    let broker = await Broker.start(kind, folder);
    const beside = async (what: string, work: () => Promise<unknown>) => {
      await using probe = await AnswerProbe.start(broker.address);
      await work();
      const { medianMs, longestMs } = await probe.answers();
      if (!counts) return;
      results.record({ name: `${what}: median`, unit: "ms" }, kind.name, medianMs);
      const longest = { name: `${what}: longest`, unit: "ms", digits: 0, target: LONGEST };
      results.record(longest, kind.name, longestMs);
    };
    await beside("topics are made", () => broker.createTopics(names, 1));
    await broker.createTopic(MOVED_TOPIC);
    await fillTopic(broker, MOVED_TOPIC, 1, movedBytes);
    await beside("a replica moves", () => move(broker, folder));
    await broker.stop();
    broker = await Broker.start(kind, folder);
    await beside("after the start", () => pause(AFTER_START_MS));
    await beside("topics are deleted", () => broker.deleteTopics(names));
    await broker.stop();
    await Deno.remove(folder, { recursive: true });
  });
  return results;
};
