/** Power cuts during the bundle's first run and during writes, and a first run on a full disk. */
import { assertEquals, assertGreater, assertStringIncludes } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import type { Check } from "../compat/report.ts";
import { blocksUnder } from "../support/guides/code_blocks.ts";
import { kafkaJs } from "../support/kafkajs.ts";
import { freePort, HOST } from "../support/processes/ports.ts";
import { type Guest, GUEST_TIMEOUT_MS } from "./guest.ts";
import { DEPLOY, numbers, Operator } from "./operator.ts";

const ROUNDS = 3;
const RECORDS_PER_BATCH = 10;
const RECORDS_PER_ROUND_MIN = 2000;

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

/** The producer runs on the host, so its count of acknowledged records survives the cut. */
async function produceUntilCut(
  guest: Guest,
  port: number,
  counts: Map<string, number>,
): Promise<void> {
  await guest.forward(port, port);
  const producer = kafkaJs(`${HOST}:${port}`, 0).producer();
  await producer.connect();
  const target = counts.get("synced")! + RECORDS_PER_ROUND_MIN;
  const produce = async (topic: string): Promise<never> => {
    while (true) {
      const count = counts.get(topic)!;
      const messages = Array.from(
        { length: RECORDS_PER_BATCH },
        (_, i) => ({ value: String(count + i + 1) }),
      );
      await producer.send({ topic, messages });
      counts.set(topic, count + messages.length);
    }
  };
  const loops = Array.from(counts.keys(), produce);
  const options = { timeoutMs: GUEST_TIMEOUT_MS };
  await Promise.race([
    ...loops,
    waitUntil(() => counts.get("synced")! >= target, "writes", options),
  ]);
  await guest.cutPower();
  await Promise.allSettled(loops);
  await producer.disconnect();
}

async function cutDuringWrites(operator: Operator): Promise<string> {
  const port = freePort();
  await operator.configure(
    `listeners=PLAINTEXT://127.0.0.1:9092,HOST://127.0.0.1:${port}\n` +
      "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
  );
  await operator.shell(`
    sudo systemctl restart takhin
    takhin topic create synced --config flush.messages=1 --config segment.ms=2000
    takhin topic create unsynced`);
  const counts = new Map([["synced", 0], ["unsynced", 0]]);
  let lost = 0;
  for (let round = 0; round < ROUNDS; round++) {
    await produceUntilCut(operator.guest, port, counts);
    await operator.guest.boot();
    await operator.waitUntilActive();
    await operator.assertHealthy();
    for (const [topic, acknowledged] of counts) {
      const records = await operator.consume(topic);
      const stored = records.split("\n").length - 1;
      assertEquals(records, numbers(stored), `${topic} has a gap or a duplicate`);
      const missing = Math.max(0, acknowledged - stored);
      if (topic === "synced") assertEquals(missing, 0, "acknowledged records were lost");
      lost += missing;
      counts.set(topic, stored);
    }
  }
  assertGreater(lost, 0, "the cuts discarded no page cache, so they prove nothing");
  return `${counts.get("synced")} records kept; a topic without it lost ${lost}`;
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
    "power cuts during writes lose nothing with flush.messages=1": () => cutDuringWrites(operator),
  };
}
