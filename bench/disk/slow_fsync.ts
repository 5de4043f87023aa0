/** Measures a node with its default configuration on a disk whose fsync takes 10 ms. */
import { joinPath } from "../../lib/fs/files.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { LatencyProbe } from "../../tests/support/load/latency_probe.ts";
import { mustRun, succeeds } from "../../tests/support/processes/run.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { Broker } from "../brokers/broker.ts";
import { takhin, WITH_FSYNC } from "../brokers/takhin.ts";
import { compileTimedProducer } from "../loads/timed_producer.ts";
import { inRounds, type Part, scaledTime, selectedLoads } from "../parts/part.ts";
import { UnsupportedError } from "../programs.ts";
import { atLeast, median, Results, TAKHIN } from "../results.ts";

/** An fsync on ext4 flushes the disk's cache twice: before and after the journal's commit block. */
const FLUSH_US = 5000;
const DISK_SIZE = "12G";
const CALIBRATION_FSYNCS = 21;

const RECORD_BYTES = 100;
const RECORDS_PER_SECOND = 100_000;
const TIME = { warmupSeconds: 3, seconds: 5 } as const;

const LOADS = [1, 48, 2000].flatMap((partitions) =>
  (partitions === 1 ? [false] : [false, true]).map((isKeyed) => ({
    name: partitions === 1
      ? "1 partition"
      : `${partitions} partitions, ${isKeyed ? "random" : "no"} keys`,
    partitions,
    isKeyed,
  }))
);

/** Mounts ext4 on a loop device whose flushes are slow, until `stack` is disposed. Returns its path. */
async function mountSlowDisk(directory: string, stack: AsyncDisposableStack): Promise<string> {
  const [program, image, fuse, disk] = ["slow_flush", "image", "fuse", "disk"]
    .map((name) => joinPath(directory, name));
  const source = joinPath(PROJECT, "bench/disk/slow_flush.c");
  const compile = [
    "cc",
    "-O2",
    "-Wall",
    "-D_FILE_OFFSET_BITS=64",
    "-o",
    program,
    source,
    "-lfuse3",
  ];
  if (Deno.uid() !== 0 || !await succeeds(compile)) {
    throw new UnsupportedError("it needs root, and Debian's libfuse3-dev");
  }
  for (const path of [fuse, disk]) await Deno.mkdir(path);
  await mustRun(["mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", image, DISK_SIZE]);
  const server = new RunningProgram("slow_flush", [program, image, String(FLUSH_US), fuse]);
  stack.defer(async () => void await server.terminate());
  const device = joinPath(fuse, "disk");
  await waitUntil(() => succeeds(["test", "-f", device]), "the FUSE mount");
  await mustRun(["mount", "-o", "loop", device, disk]);
  stack.defer(async () => void await mustRun(["umount", disk]));
  return disk;
}

async function fsyncMs(directory: string): Promise<number> {
  using file = await Deno.create(joinPath(directory, "calibration"));
  const times: number[] = [];
  for (let i = 0; i < CALIBRATION_FSYNCS; i++) {
    await file.write(new Uint8Array(RECORD_BYTES));
    const startMs = performance.now();
    await file.syncData();
    times.push(performance.now() - startMs);
  }
  return median(times);
}

export const slowFsync: Part = async (context) => {
  const time = scaledTime(context, TIME);
  const produce = await compileTimedProducer();
  await using stack = new AsyncDisposableStack();
  const disk = await mountSlowDisk(context.directory, stack);
  const results = new Results(
    "Slow disk: fsync",
    `One node with its defaults, on ext4 on a loop device where an fsync takes ` +
      `${(await fsyncMs(disk)).toFixed(1)} ms. One librdkafka producer with its defaults sends ` +
      `records of ${RECORD_BYTES} B, as fast as it can or at ${
        RECORDS_PER_SECOND.toLocaleString("en-US")
      } per second, for ` +
      `${time.seconds} s per round. The device runs on the same cores.`,
  );
  const broker = await Broker.start(takhin(TAKHIN, PROJECT, () => WITH_FSYNC), disk);
  stack.defer(() => broker.stop());
  for (const [i, { name, partitions, isKeyed }] of selectedLoads(context, LOADS).entries()) {
    const spec = { ...time, topic: `slow-${i}`, recordBytes: RECORD_BYTES, isKeyed };
    await broker.createTopic(spec.topic, partitions, { "file.delete.delay.ms": "0" });
    await inRounds(context, [broker], async (_broker, _round, isMeasured) => {
      const { recordsPerSecond } = await produce(broker, spec);
      await using probe = await LatencyProbe.start(broker.address);
      const { p99Ms } = await produce(broker, { ...spec, recordsPerSecond: RECORDS_PER_SECOND });
      const { longestMs } = await probe.stats();
      if (!isMeasured) return;
      const target = atLeast(RECORDS_PER_SECOND);
      results.record({ name, unit: "1/s", digits: 0, target }, TAKHIN, recordsPerSecond);
      results.record({ name: `${name}: p99 at the fixed rate`, unit: "ms" }, TAKHIN, p99Ms);
      results.record({ name: `${name}: Metadata latency, max`, unit: "ms" }, TAKHIN, longestMs);
    });
    await broker.deleteTopic(spec.topic);
  }
  return results;
};
