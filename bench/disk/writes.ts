/** Measures whether a node stays responsive while producers offer more than its disk can write. */
import { LatencyProbe } from "../../tests/support/load/latency_probe.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { BrokerCluster } from "../brokers/cluster.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { createEmptyDirectory, MB, MIB, type Part, scaledSeconds } from "../parts/part.ts";
import { atMost, type Figure, inEveryRound, Results, TAKHIN } from "../results.ts";
import { Throttle } from "./throttle.ts";

const DISK_MB_PER_SECOND = 40;
/** Enough to fill the backlog that Takhin allows within the first half of a round. */
const OFFERED_MB_PER_SECOND = 240;
const SECONDS = 8;
const WARMUP_SECONDS = 2;
/** Lets the controller log a fencing, and the backlog drain before the next round. */
const DRAIN_SECONDS = 2;

/**
 * With cgroup v1, the limit applies only to writeback that the broker itself starts. Every broker
 * fsyncs a segment after rolling it, so small segments subject all of them to the limit.
 */
const SEGMENT_MIB = 64;

/** A round tests a slow disk only if the write rates are within this fraction of the limit. */
const RATE_TOLERANCE = 0.3;

const LOAD = {
  partitions: 1,
  recordBytes: 1024,
  recordsPerBatch: 128,
  partitionsPerRequest: 1,
  connections: 4,
  inFlight: 2,
  acks: -1,
  warmupSeconds: 0,
  megabytesPerSecondMax: OFFERED_MB_PER_SECOND,
} as const;

const rate = (name: string): Figure => ({ name, unit: "MB/s", better: "neither" });
const ACCEPTED = rate("accepted from producers");
const SUBMITTED = rate("submitted to the throttle");
const WRITTEN = rate("written by the disk");
const LIMITED: Figure = {
  name: "rounds in which the limit determined the write rate",
  unit: "count",
  digits: 0,
  better: "neither",
};
const LONGEST: Figure = {
  name: "Metadata latency: max",
  unit: "ms",
  target: inEveryRound(atMost(100)),
};
const FENCED: Figure = {
  name: "nodes fenced",
  unit: "times",
  digits: 0,
  target: inEveryRound(atMost(0)),
};

/** Runs `use` with a load for a new topic whose only replica is on `broker`. */
async function withLoad<T>(
  cluster: BrokerCluster,
  broker: Broker,
  topic: string,
  use: (produce: (seconds: number) => Promise<number>) => Promise<T>,
): Promise<T> {
  await cluster.createTopicOn(broker, topic, { "segment.bytes": String(SEGMENT_MIB * MIB) });
  const load = { ...LOAD, port: broker.port, topics: [topic] };
  const result = await use(async (seconds) =>
    (await produceClosedLoop({ ...load, seconds })).megabytesPerSecond
  );
  await broker.deleteTopic(topic);
  return result;
}

async function measure(
  broker: Broker,
  seconds: number,
  produce: (seconds: number) => Promise<number>,
) {
  await using probe = await LatencyProbe.start(broker.address);
  using throttle = new Throttle(broker.directory, "write", DISK_MB_PER_SECOND * MB);
  throttle.add(broker.pid);
  const writtenBefore = throttle.diskWrittenBytes();
  const startMs = performance.now();
  const accepted = await produce(seconds);
  const toRate = (bytes: number) => bytes / MB / ((performance.now() - startMs) / 1000);
  const submitted = toRate(throttle.submittedBytes());
  const written = toRate(throttle.diskWrittenBytes() - writtenBefore);
  const isLimited = submitted >= DISK_MB_PER_SECOND * (1 - RATE_TOLERANCE) &&
    written <= DISK_MB_PER_SECOND * (1 + RATE_TOLERANCE);
  return { accepted, submitted, written, isLimited, longestMs: (await probe.stats()).longestMs };
}

function cgroupVersion(directory: string): number {
  using throttle = new Throttle(directory, "write", DISK_MB_PER_SECOND * MB);
  return throttle.version;
}

export const slowWrites: Part = async (context) => {
  const seconds = scaledSeconds(context, SECONDS);
  const results = new Results(
    "Slow disk: writes",
    `Three nodes. In each round, a cgroup (v${cgroupVersion(context.directory)}) limits the disk ` +
      `writes of a different node to ${DISK_MB_PER_SECOND} MB/s, while producers offer it ` +
      `${OFFERED_MB_PER_SECOND} MB/s for ${seconds} s and a client sends it 20 Metadata requests ` +
      "per second. With cgroup v1, the kernel's own writeback bypasses the limit, so the topic " +
      `has ${SEGMENT_MIB} MiB segments, which the broker fsyncs itself. Data that is accepted but ` +
      "not written accumulates in the page cache, so a higher accepted rate is not sustainable. " +
      "Kafka's latency counts only if the limit determined its write rate, and Takhin's always.",
  );
  for (const kind of context.brokers) {
    const { name } = kind;
    await using cluster = await BrokerCluster.start(
      kind,
      await createEmptyDirectory(context, kind),
    );
    let limitedRounds = 0;
    for (let round = 0; round < context.rounds; round++) {
      const broker = cluster.brokers[round % cluster.brokers.length];
      const warmupSeconds = scaledSeconds(context, WARMUP_SECONDS);
      await withLoad(cluster, broker, `warm-up-${round}`, (produce) => produce(warmupSeconds));
      const fencedBefore = await cluster.fencings();
      const { accepted, submitted, written, isLimited, longestMs } = await withLoad(
        cluster,
        broker,
        `slow-${round}`,
        (produce) => measure(broker, seconds, produce),
      );
      await sleep(DRAIN_SECONDS * 1000);
      results.record(ACCEPTED, name, accepted);
      results.record(SUBMITTED, name, submitted);
      results.record(WRITTEN, name, written);
      if (isLimited) limitedRounds++;
      else if (name !== TAKHIN) continue;
      results.record(LONGEST, name, longestMs);
      results.record(FENCED, name, await cluster.fencings() - fencedBefore);
    }
    results.record(LIMITED, name, limitedRounds);
  }
  return results;
};
