/** Power cuts during the bundle's first run and during writes, and a first run on a full disk. */
import { sumOf } from "../../lib/collections/sum.ts";
import { assertEquals, assertGreater, assertStringIncludes } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import type { Check } from "../compat/report.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { type Guest, GUEST_TIMEOUT_MS } from "./guest.ts";
import { DEPLOY, KCAT, Operator } from "./operator.ts";
import { cutDuringTransactions } from "./power_transactions.ts";

const ROUNDS = 3;
const RECORDS_PER_BATCH = 10;
const RECORDS_PER_ROUND_MIN = 6000;

/** Disables periodic writeback, which in a slow guest would hide a missing fsync. */
const NO_WRITEBACK = `
  echo 'vm.dirty_writeback_centisecs = 0' >/etc/sysctl.d/writeback.conf
  sysctl -p /etc/sysctl.d/writeback.conf`;

async function cutAndBoot(guest: Guest): Promise<void> {
  await guest.cutPower();
  await guest.boot();
}

async function runOnFullDisk(guest: Guest): Promise<void> {
  await guest.shell("mount -t tmpfs -o size=5m,noexec none /mnt");
  const version = "XDG_CACHE_HOME=/mnt ./takhin version";
  for (const [problem, fix] of [["noexec", "exec"], ["is full", "size=150m"]]) {
    const { code, stderr } = await guest.attempt(version);
    assertEquals(code, 1);
    assertStringIncludes(stderr, problem);
    assertEquals(await guest.shell(`ls -A /mnt/takhin; mount -o remount,${fix} /mnt`), "");
  }
  assertStringIncludes(await guest.shell(`${version}; umount /mnt`), "commit");
}

async function cutFirstRuns(operator: Operator): Promise<void> {
  const { guest } = operator;
  await operator.createAccount();
  await guest.shell(NO_WRITEBACK);
  await operator.follow(DEPLOY, "1. Mount a data disk");
  await operator.follow(DEPLOY, "2. Install");
  const cache = "/var/cache/takhin/.cache/takhin";
  const checksums =
    "find ~ops/.cache/takhin/*/{deno,dist,node_modules} -type f -exec cksum {} + | sort";
  const extracted = await operator.shell(`takhin version; ${checksums}`);
  // The fsync of a directory commits the journal, but writes no contents.
  await guest.shell(`
    systemctl start --no-block takhin
    until [ -s ${cache}/.takhin-partial.*/deno ]; do sleep 0.1; done
    sync ${cache}`);
  await cutAndBoot(guest);
  assertEquals(await operator.shell(`${checksums} >sums; takhin version; cat sums`), extracted);
  await operator.waitUntilActive();
  assertEquals(await guest.shell(`ls -A ${cache} | wc -l`), "1\n");
}

/** A topic whose partitions all get the numbers from 1 on. */
interface Writer {
  readonly topic: string;
  readonly partitions: number;
  readonly acks: 1 | -1;
  readonly options: string;
  readonly mayLose?: true;
}

const FEW_PARTITIONS: readonly Writer[] = [
  { topic: "all", partitions: 1, acks: -1, options: "--config segment.ms=2000" },
  { topic: "flushed", partitions: 1, acks: 1, options: "--config flush.messages=1" },
  { topic: "one", partitions: 1, acks: 1, options: "", mayLose: true },
];

/** These share a syncfs, which would also save the records that the others expect to lose. */
const MANY_PARTITIONS: readonly Writer[] = [
  { topic: "wide", partitions: 48, acks: -1, options: "" },
];

/** The producer runs on the host, so its counts of acknowledged records survive the cut. */
async function produceUntilCut(
  guest: Guest,
  port: number,
  counts: Map<Writer, number[]>,
): Promise<void> {
  await guest.forward(port, port);
  const producer = kafkaJs(`${HOST}:${port}`, 0).producer();
  await producer.connect();
  let acknowledged = 0;
  const produce = async ([{ topic, acks }, ends]: [Writer, number[]]): Promise<never> => {
    while (true) {
      const messages = ends.flatMap((end, partition) =>
        Array.from(
          { length: RECORDS_PER_BATCH },
          (_, i) => ({ partition, value: `${end + i + 1}` }),
        )
      );
      await producer.send({ topic, acks, messages });
      for (const partition of ends.keys()) ends[partition] += RECORDS_PER_BATCH;
      acknowledged += messages.length;
    }
  };
  const loops = Array.from(counts, produce);
  const options = { timeoutMs: GUEST_TIMEOUT_MS };
  await Promise.race([
    ...loops,
    waitUntil(() => acknowledged >= RECORDS_PER_ROUND_MIN, "writes", options),
  ]);
  await guest.cutPower();
  await Promise.allSettled(loops);
  await producer.disconnect();
}

/** Returns how many records each partition has, which must have no gap or duplicate. */
async function storedCounts({ guest }: Operator, { topic, partitions }: Writer): Promise<number[]> {
  const output = await guest.shell(`${KCAT} -C -e -q -t ${topic} -X check.crcs=true -f '%p %s\\n'`);
  const counts = Array.from({ length: partitions }, () => 0);
  for (const line of output.split("\n").slice(0, -1)) {
    const [partition, value] = line.split(" ").map(Number);
    assertEquals(value, ++counts[partition], `${topic}-${partition} has a gap or a duplicate`);
  }
  return counts;
}

async function cutDuringWrites(operator: Operator, writers: readonly Writer[]): Promise<string> {
  const port = freePort();
  await operator.configure(
    `listeners=PLAINTEXT://127.0.0.1:9092,HOST://127.0.0.1:${port}\n` +
      "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
  );
  await operator.shell("sudo systemctl restart takhin");
  for (const { topic, partitions, options } of writers) {
    await operator.shell(`takhin topic create ${topic} --partitions ${partitions} ${options}`);
  }
  const counts = new Map(writers.map((each) => [each, Array<number>(each.partitions).fill(0)]));
  let lost = 0;
  for (let round = 0; round < ROUNDS; round++) {
    await produceUntilCut(operator.guest, port, counts);
    await operator.guest.boot();
    await operator.waitUntilActive();
    await operator.assertHealthy();
    for (const [writer, acknowledged] of counts) {
      const stored = await storedCounts(operator, writer);
      const missing = sumOf(stored.keys(), (i) => Math.max(0, acknowledged[i] - stored[i]));
      if (!writer.mayLose) assertEquals(missing, 0, `${writer.topic} lost acknowledged records`);
      lost += missing;
      counts.set(writer, stored);
    }
  }
  const kept = `${sumOf([...counts.values()].flat(), (count) => count)} records kept`;
  if (!writers.some(({ mayLose }) => mayLose)) return kept;
  assertGreater(lost, 0, "the cuts discarded no page cache, so they prove nothing");
  return `${kept}; acks=1 lost ${lost}`;
}

export function power(guest: Guest): Record<string, Check> {
  const operator = new Operator(guest);
  return {
    "the bundle reports a noexec or full disk, and runs once that is fixed": () =>
      runOnFullDisk(guest),
    "the bundle survives a power cut during and after its extraction": () => cutFirstRuns(operator),
    "the bundle unpacks for all users": async () => {
      const [, unpack] = blocksUnder("docs/start/install.md", "Self-extracting bundle");
      assertStringIncludes(await operator.shell(unpack), "commit");
    },
    "power cuts lose nothing with acks=all, or with flush.messages=1": () =>
      cutDuringWrites(operator, FEW_PARTITIONS),
    "power cuts lose nothing with acks=all on many partitions": () =>
      cutDuringWrites(operator, MANY_PARTITIONS),
    "ten power cuts lose no transaction or offset of Java and librdkafka, and split none": () =>
      cutDuringTransactions(operator),
  };
}
