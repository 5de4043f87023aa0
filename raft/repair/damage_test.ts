/** Damages the files of Raft members. `tests/sim/metadata_damage_test.ts` does so to whole nodes. */
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { DEFAULT_METADATA_LOG_CONFIG } from "../log/metadata_log_config.ts";
import { keptSegments } from "../log/quarantine.ts";
import { CHECKPOINT_FILE } from "../log/replica_checkpoint.ts";
import { type TestMember, TestQuorum } from "../testing/test_quorum.ts";
import { METADATA_DIRECTORY, TestVoter } from "../testing/test_voter.ts";
import { SCRUB_INTERVAL_MS } from "./scrubber.ts";

const LOG = `${METADATA_DIRECTORY}/00000000000000000000.log`;
const QUORUM_STATE = `${METADATA_DIRECTORY}/quorum-state`;
const CHECKPOINT = `/data/${CHECKPOINT_FILE}`;

const BYTES_BEFORE_CRC = 17;

function flip(files: MemoryFiles, path: string, position: number, mask = 1): void {
  const bytes = files.readFile(path);
  bytes[position] ^= mask;
  files.writeFile(path, bytes);
}

function flipValue({ files }: TestMember, value: string): void {
  flip(files, LOG, new TextDecoder("latin1").decode(files.readFile(LOG)).indexOf(value));
}

/** Yields copies of a disk, each with different damage to one file. */
function* damagedCopies(files: MemoryFiles, path: string): Generator<[string, MemoryFiles]> {
  const bytes = files.readFile(path);
  const changed = (name: string, change: (copy: MemoryFiles) => void): [string, MemoryFiles] => {
    const copy = files.copy();
    change(copy);
    return [`${path}: ${name}`, copy];
  };
  yield changed("deleted", (copy) => copy.remove(path));
  yield changed("unreadable", (copy) => copy.addBadSector(path));
  const starts = path === LOG ? [...batchesOf(bytes)].map(({ at }) => at) : [];
  const isUnchecked = (at: number): boolean =>
    path === QUORUM_STATE || starts.some((start) => at >= start && at < start + BYTES_BEFORE_CRC);
  for (let at = 0; at < bytes.length; at++) {
    if (at % 5 === 0 || isUnchecked(at)) {
      yield changed(`flipped at ${at}`, (copy) => flip(copy, path, at));
    }
    if (at % 40 !== 0) continue;
    yield changed(`shortened to ${at}`, (copy) => copy.put(path, bytes.slice(0, at)));
    yield changed(`zeroed from ${at}`, (copy) => copy.put(path, bytes.slice().fill(0, at)));
  }
}

/** Returns the disk of a killed voter with the values a to c, one per epoch. */
async function killedVoter(snapshotAfter: string): Promise<MemoryFiles> {
  let files: MemoryFiles | undefined;
  for (const value of ["a", "b", "c"]) {
    const voter = await TestVoter.started(files);
    await voter.append(value).committed;
    if (value === snapshotAfter) await voter.snapshot();
    files = voter.files.copy();
    voter.node.abandon();
  }
  return files!;
}

Deno.test("a damaged only voter has all records, or fails unchanged if no file has them", async () => {
  for (const snapshotAfter of ["none", "a", "c"]) {
    const files = await killedVoter(snapshotAfter);
    for (const path of snapshotAfter === "a" ? files.paths : [LOG]) {
      for (const [damage, copy] of damagedCopies(files, path)) {
        const { paths } = copy;
        const voter = await TestVoter.started(copy).catch((error: Error) => error);
        if (voter instanceof TestVoter) {
          assertEquals(voter.values, ["a", "b", "c"], damage);
          assert(voter.node.leaderAndEpoch.epoch > 3, damage);
          voter.node.abandon();
          continue;
        }
        const hasCommand = voter.message.includes("takhin cluster recover /data --apply");
        assert(hasCommand && path === LOG && snapshotAfter !== "c", `${damage}: ${voter.stack}`);
        assertEquals(copy.paths, paths, damage);
      }
    }
  }
});

Deno.test("an only voter without a metadata log fails if it has a checkpoint or partitions", async () => {
  const files = await killedVoter("none");
  files.remove(METADATA_DIRECTORY);
  assertThrows(() => new TestVoter(files), MalformedFileError, "from offset 0 to 5");
  files.remove(CHECKPOINT);
  files.createDirectory("/data/orders-0");
  assertThrows(() => new TestVoter(files), MalformedFileError, "from offset 0 on");
});

Deno.test("a log that was continued without updating the checkpoint is not damaged", async () => {
  const files = await killedVoter("a");
  const checkpoint = files.readFile(CHECKPOINT);
  const other = await TestVoter.started(files);
  await other.append("d").committed;
  await other.node.close();
  files.put(CHECKPOINT, checkpoint);
  const { values, warnings, node } = await TestVoter.started(files);
  assertEquals([values, warnings], [["a", "b", "c", "d"], []]);
  node.abandon();
});

Deno.test("a power failure that loses the rest of the last fsynced page is not damage", async () => {
  const voter = await TestVoter.started();
  await voter.append("a").committed;
  const files = voter.files.copy();
  await Promise.all(["x".repeat(5000), "y"].map((value) => voter.append(value).committed));
  files.put(LOG, voter.files.readFile(LOG).fill(0, files.status(LOG)!.size, 4096));
  const again = await TestVoter.started(files);
  assertEquals([again.values, again.node.integrity.repairs], [["a"], 0]);
  for (const { node } of [voter, again]) node.abandon();
});

const VALUES = ["first", "second", "third", "fourth"];

async function commit(quorum: TestQuorum, value: string): Promise<void> {
  void quorum.write(await quorum.elected(), value);
  await quorum.until(
    `${value} is delivered`,
    () => quorum.members.every(({ node, values }) => node === null || values.includes(value)),
  );
}

async function quorumWithValues(seed: number, size?: number): Promise<TestQuorum> {
  const quorum = new TestQuorum(new SeededRandom(seed), size);
  quorum.config = DEFAULT_METADATA_LOG_CONFIG;
  for (const member of quorum.members) await quorum.start(member);
  for (const value of VALUES) await commit(quorum, value);
  return quorum;
}

async function assertRepaired(quorum: TestQuorum, expected: readonly string[]): Promise<void> {
  await commit(quorum, "last");
  for (const { values, node, fatalError } of quorum.members) {
    assertEquals([values, node!.integrity.damage, fatalError], [[...expected, "last"], null, null]);
  }
}

const LOSSES: Readonly<Record<string, (files: MemoryFiles) => void>> = {
  "its last batch": (files) => {
    const bytes = files.readFile(LOG);
    files.put(LOG, bytes.slice(0, [...batchesOf(bytes)].at(-1)!.at));
  },
  "its directory": (files) => files.remove(METADATA_DIRECTORY),
  "its directory and its checkpoint": (files) => {
    for (const path of [METADATA_DIRECTORY, CHECKPOINT]) files.remove(path);
    files.createDirectory("/data/orders-0");
  },
};

for (const [name, lose] of Object.entries(LOSSES)) {
  Deno.test(`a voter that lost ${name} forms no majority with a lagging voter`, async () => {
    using quorum = await quorumWithValues(1);
    const intact = quorum.leader!;
    const [damaged, lagging] = quorum.members.filter((member) => member !== intact);
    quorum.crash(lagging);
    await commit(quorum, "fifth");
    quorum.crash(intact);
    quorum.crash(damaged);
    lose(damaged.files);
    await quorum.start(lagging);
    for (const attempt of ["first start", "after a power failure"]) {
      quorum.crash(damaged, attempt !== "first start");
      await quorum.start(damaged);
      await quorum.run(5000);
      assertEquals(quorum.leader?.id, undefined, attempt);
    }
    await quorum.start(intact);
    await assertRepaired(quorum, [...VALUES, "fifth"]);
  });
}

Deno.test("voters that are all damaged in different batches repair each other", async () => {
  for (const seed of seeds(4)) {
    using quorum = await quorumWithValues(seed);
    for (const member of quorum.members) {
      quorum.crash(member);
      flipValue(member, VALUES[(member.id + seed) % VALUES.length]);
    }
    for (const member of quorum.members) await quorum.start(member);
    await assertRepaired(quorum, VALUES);
    for (const { files } of quorum.members) {
      assertEquals(keptSegments(files, METADATA_DIRECTORY).length, 1);
    }
  }
});

Deno.test("voters that lost their snapshots fetch one from a lagging voter without a leader", async () => {
  using quorum = await quorumWithValues(1);
  const lagging = quorum.members.find(({ isLeader }) => !isLeader)!;
  const others = quorum.members.filter((member) => member !== lagging);
  // After a repair, the log starts at the snapshot.
  for (const member of quorum.members) flipValue(member, "first");
  await quorum.until(
    "all logs are repaired",
    () => quorum.members.every(({ node }) => node!.integrity.repairs === 1),
  );
  quorum.crash(lagging);
  await commit(quorum, "fifth");
  for (const member of others) {
    quorum.crash(member);
    flip(member.files, member.files.paths.find((path) => path.endsWith(".checkpoint"))!, 70);
  }
  for (const member of quorum.members) await quorum.start(member);
  await assertRepaired(quorum, [...VALUES, "fifth"]);
});

Deno.test("voters that all lost the same batch elect no leader, and report the command", async () => {
  using quorum = await quorumWithValues(1);
  for (const member of quorum.members) {
    quorum.crash(member);
    flipValue(member, "second");
  }
  for (const member of quorum.members) await quorum.start(member);
  await quorum.run(8000);
  assertEquals(quorum.leader?.id, undefined);
  assertEquals(
    quorum.members[0].node!.integrity.recoverCommand,
    "takhin cluster recover /data --apply",
  );
});

Deno.test("a voter does not vote twice in an epoch, whatever happens to quorum-state", async () => {
  using quorum = await quorumWithValues(1);
  const [member, ...rivals] = quorum.members;
  const isGranted = async ({ id, directoryId }: TestMember): Promise<boolean> => {
    const { response } = await member.node!.handleRequest({
      kind: "vote",
      epoch: 9,
      candidate: { id, directoryId },
      voter: { id: member.id, directoryId: member.directoryId },
      lastEpoch: 8,
      endOffset: 100,
      preVote: false,
    });
    return response.kind === "vote" && response.isGranted;
  };
  const older = member.files.readFile(QUORUM_STATE);
  assert(await isGranted(rivals[0]));
  quorum.crash(member, true);
  const copies = [...damagedCopies(member.files, QUORUM_STATE)];
  member.files.put(QUORUM_STATE, older);
  copies.push(["an older version", member.files]);
  for (const [damage, files] of copies) {
    member.files = files;
    await quorum.start(member);
    assert(!await isGranted(rivals[1]), damage);
    quorum.crash(member);
  }
});

Deno.test("a leader that cannot read the records that a follower needs repairs its log in office", async () => {
  using quorum = await quorumWithValues(2);
  for (const member of quorum.members) quorum.crash(member);
  for (const member of quorum.members) await quorum.start(member);
  const leader = await quorum.elected();
  const { epoch } = leader.node!.leaderAndEpoch;
  const follower = quorum.members.find((member) => member !== leader)!;
  quorum.crash(follower);
  follower.files.remove(METADATA_DIRECTORY);
  flipValue(leader, "second");
  await quorum.start(follower);
  await assertRepaired(quorum, VALUES);
  assertEquals([leader.node!.integrity.repairs, leader.node!.leaderAndEpoch.epoch], [1, epoch]);
});

Deno.test("a running only voter restores a deleted directory when it is closed", async () => {
  using quorum = await quorumWithValues(1, 1);
  const [member] = quorum.members;
  member.files.remove(METADATA_DIRECTORY);
  await member.node!.close();
  await quorum.start(member);
  await assertRepaired(quorum, VALUES);
});

Deno.test("a power failure at any file operation of a repair loses no record", async () => {
  const random = new SeededRandom(1);
  for (const isRunning of [true, false]) {
    using quorum = await quorumWithValues(1, 1);
    const [member] = quorum.members;
    await member.snapshot();
    await commit(quorum, "fifth");
    await quorum.run(1000);
    if (!isRunning) quorum.crash(member);
    flipValue(member, "second");
    const { files } = member;
    files.put(LOG, files.readFile(LOG));
    const disks: MemoryFiles[] = [];
    files.failure = (operation) => {
      if (operation !== "read") disks.push(files.afterPowerLoss(random));
      return null;
    };
    if (isRunning) quorum.clock.advance(SCRUB_INTERVAL_MS);
    else await quorum.start(member);
    await quorum.until("the log is repaired", () => member.node!.integrity.repairs === 1);
    for (const disk of disks) {
      quorum.crash(member);
      member.files = disk;
      await quorum.start(member);
      await assertRepaired(quorum, [...VALUES, "fifth"]);
    }
  }
});

Deno.test("resignIfLeader lets another voter take over although no fsync completes", async () => {
  using quorum = await quorumWithValues(1);
  const stalled = quorum.leader!;
  stalled.files.diskDelay = new Promise(() => {});
  stalled.node!.resignIfLeader();
  assert(await quorum.elected() !== stalled);
});

Deno.test("index entries of truncated records are not damage", async () => {
  using quorum = await quorumWithValues(1);
  const deposed = quorum.leader!;
  const others = quorum.members.filter((member) => member !== deposed);
  for (const member of others) quorum.crash(member);
  await quorum.run(10);
  void quorum.write(deposed, "uncommitted");
  await deposed.node!.close();
  for (const member of others) await quorum.start(member);
  await quorum.until("another voter leads", () => others.some(({ isLeader }) => isLeader));
  await quorum.start(deposed);
  await assertRepaired(quorum, VALUES);
  await quorum.run(SCRUB_INTERVAL_MS);
  assertEquals(deposed.node!.integrity.repairs, 0);
});
