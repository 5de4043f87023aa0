import { assertEquals, assertRejects, assertThrows } from "../lib/testing/assert.ts";
import { MemoryFiles } from "../lib/testing/memory_files.ts";
import { decodeBytes, encodeBytes } from "../protocol/codec/codec.ts";
import { controlRecordKey, ControlType } from "../protocol/control_records/mod.ts";
import { KRaftVersionRecord } from "../protocol/control_records/kraft_version.ts";
import { LeaderChangeMessage } from "../protocol/control_records/leader_change.ts";
import { VotersRecord } from "../protocol/control_records/voters.ts";
import { KafkaError } from "../protocol/errors.ts";
import { buildBatch } from "../protocol/records/builder.ts";
import { readRecords } from "../protocol/records/read.ts";
import { DirectoryUnusableError } from "../storage/manager/log_directory.ts";
import { readElectionState, writeElectionState } from "./quorum_state.ts";
import { snapshotBytes, snapshotPath } from "./log/snapshot.ts";
import { DIRECTORY_ID, METADATA_DIRECTORY as DIRECTORY, TestVoter } from "./testing/test_voter.ts";

const LOG = `${DIRECTORY}/00000000000000000000.log`;
const TIME = 1_700_000_000_000;
const bytes = (text: string) => new TextEncoder().encode(text);

function stateOf({ files }: TestVoter) {
  return readElectionState(files, DIRECTORY)!;
}

/** Returns a disk whose log starts with the control records of a dynamic quorum. */
function filesWithVoters(...voterIds: number[]): MemoryFiles {
  const voters = voterIds.map((voterId) => ({
    voterId,
    voterDirectoryId: DIRECTORY_ID,
    endpoints: [{ name: "CONTROLLER", host: "localhost", port: 9093 }],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  }));
  const files = new MemoryFiles();
  files.put(
    LOG,
    buildBatch([
      {
        key: controlRecordKey(ControlType.KRAFT_VERSION),
        value: encodeBytes(KRaftVersionRecord, 0, { kRaftVersion: 1 }),
        timestamp: TIME,
      },
      {
        key: controlRecordKey(ControlType.KRAFT_VOTERS),
        value: encodeBytes(VotersRecord, 0, { voters }),
        timestamp: TIME,
      },
    ], { baseOffset: 0, leaderEpoch: 1, control: true }),
  );
  return files;
}

Deno.test("the only voter elects itself and first appends a LeaderChange record", async () => {
  const voter = await TestVoter.started();
  assertEquals(voter.node.leaderAndEpoch, { leaderId: 1, epoch: 1 });
  assertEquals([voter.node.logEndOffset, voter.node.highWatermark], [1, 1]);
  assertEquals(voter.events, [{ leader: 1, epoch: 1 }]);
  const [batch, ...more] = voter.batches;
  assertEquals([more.length, batch.isControl, batch.leaderEpoch], [0, true, 1]);
  const [{ key, value }] = readRecords(batch);
  assertEquals(key, controlRecordKey(ControlType.LEADER_CHANGE));
  assertEquals(decodeBytes(LeaderChangeMessage, 0, value!).leaderId, 1);
  voter.node.abandon();
});

Deno.test("before the election, a voter knows no leader and rejects appends", () => {
  const voter = new TestVoter();
  assertEquals(voter.node.leaderAndEpoch, { leaderId: -1, epoch: 0 });
  assertEquals(assertThrows(() => voter.append("a"), KafkaError).errorName, "NOT_CONTROLLER");
  voter.node.abandon();
});

Deno.test("the election state is fsynced before the voter becomes the leader", async () => {
  const voter = await TestVoter.started();
  voter.files.crash();
  assertEquals(stateOf(voter), {
    leaderId: 1,
    leaderEpoch: 1,
    votedId: -1,
    votedDirectoryId: undefined,
    dataVersion: 0,
    voterIds: [1],
  });
  assertEquals(voter.batches.length, 1);
});

Deno.test("every restart starts a new epoch with a LeaderChange record", async () => {
  const files = new MemoryFiles();
  for (const epoch of [1, 2, 3]) {
    const voter = await TestVoter.started(files);
    assertEquals(voter.node.leaderAndEpoch, { leaderId: 1, epoch });
    assertEquals(voter.batches.map(({ leaderEpoch }) => leaderEpoch).at(-1), epoch);
    assertEquals(voter.batches.length, epoch);
    await voter.node.close();
  }
  assertEquals(files.readText(`${DIRECTORY}/leader-epoch-checkpoint`), "0\n3\n1 0\n2 1\n3 2\n");
});

Deno.test("the epoch does not decrease if quorum-state is lost", async () => {
  const first = await TestVoter.started();
  await first.node.close();
  const second = await TestVoter.started(first.files);
  await second.node.close();
  second.files.remove(`${DIRECTORY}/quorum-state`);
  const third = await TestVoter.started(second.files);
  assertEquals(third.node.leaderAndEpoch.epoch, 3);
  assertEquals(stateOf(third).leaderEpoch, 3);
  third.node.abandon();
});

Deno.test("the epoch does not decrease if the log is older than quorum-state", async () => {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  const state = { leaderId: -1, leaderEpoch: 9, votedId: 1, dataVersion: 0, voterIds: [1] };
  await writeElectionState(files, DIRECTORY, state);
  const voter = await TestVoter.started(files);
  assertEquals(voter.node.leaderAndEpoch.epoch, 10);
  voter.node.abandon();
});

Deno.test("the epoch does not decrease if only a snapshot remains", async () => {
  const files = new MemoryFiles();
  const id = { endOffset: 100, epoch: 6 };
  files.put(snapshotPath(DIRECTORY, id), snapshotBytes([bytes("a"), bytes("b")], TIME));
  const voter = await TestVoter.started(files);
  assertEquals(voter.node.leaderAndEpoch, { leaderId: 1, epoch: 7 });
  assertEquals(voter.events, [
    { snapshot: [100, 6], values: ["a", "b"] },
    { leader: 1, epoch: 7 },
  ]);
  const { baseOffset, committed } = voter.append("c");
  assertEquals(baseOffset, 101);
  await committed;
  await voter.node.close();
  const again = await TestVoter.started(files);
  assertEquals(again.events, [
    { snapshot: [100, 6], values: ["a", "b"] },
    { commit: [101, 101], values: ["c"] },
    { leader: 1, epoch: 8 },
  ]);
  again.node.abandon();
});

Deno.test("records that a snapshot covers are not redelivered from the log", async () => {
  const voter = await TestVoter.started();
  await voter.append("a", "b").committed;
  await voter.append("c").committed;
  await voter.node.close();
  voter.files.put(
    snapshotPath(DIRECTORY, { endOffset: 3, epoch: 1 }),
    snapshotBytes([bytes("b")], TIME),
  );
  const again = await TestVoter.started(voter.files);
  assertEquals(again.events, [
    { snapshot: [3, 1], values: ["b"] },
    { commit: [3, 3], values: ["c"] },
    { leader: 1, epoch: 2 },
  ]);
  again.node.abandon();
});

Deno.test("an only voter quarantines a corrupt quorum-state that has no copy", async () => {
  const files = new MemoryFiles();
  files.putText(`${DIRECTORY}/quorum-state`, "\0\0\0");
  const voter = new TestVoter(files);
  await voter.node.start();
  assertEquals(files.readText(`${DIRECTORY}/damaged-1-quorum-state.kept`), "\0\0\0");
  voter.node.abandon();
});

Deno.test("a single node rejects a log that has other static voters", async () => {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  const state = { leaderId: 2, leaderEpoch: 4, votedId: -1, dataVersion: 0, voterIds: [1, 2, 3] };
  await writeElectionState(files, DIRECTORY, state);
  const voter = new TestVoter(files);
  await assertRejects(() => voter.node.start(), DirectoryUnusableError, "other voters (2, 3)");
  assertEquals(readElectionState(files, DIRECTORY)!.leaderEpoch, 4);
  voter.node.abandon();
});

Deno.test("with dynamic voters, quorum-state has version 1 but LeaderChange has version 0, as in Kafka", async () => {
  const voter = await TestVoter.started(filesWithVoters(1));
  assertEquals(voter.node.kraftVersionLevel, 1);
  assertEquals(voter.node.leaderAndEpoch.epoch, 2);
  const { dataVersion, votedDirectoryId, voterIds } = stateOf(voter);
  assertEquals([dataVersion, votedDirectoryId, voterIds], [1, "AAAAAAAAAAAAAAAAAAAAAA", null]);
  const [record] = readRecords(voter.batches.at(-1)!);
  const message = decodeBytes(LeaderChangeMessage, 0, record.value!);
  assertEquals([message.version, message.voters.map(({ voterId }) => voterId)], [0, [1]]);
  await voter.node.close();
  const again = await TestVoter.started(voter.files);
  assertEquals(again.node.leaderAndEpoch.epoch, 3);
  again.node.abandon();
});

Deno.test("a single node rejects a log that has other dynamic voters", async () => {
  const voter = new TestVoter(filesWithVoters(1, 2));
  await assertRejects(() => voter.node.start(), DirectoryUnusableError, "other voters (2)");
  voter.node.abandon();
});
