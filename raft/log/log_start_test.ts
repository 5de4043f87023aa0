import { assertEquals, assertStringIncludes, assertThrows } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { FileSystemError, type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { QUORUM_STATE_FILE, writeElectionState } from "../quorum_state.ts";
import {
  batchBytes,
  type DiskContent,
  diskWith,
  segmentFile,
  snapshotFile,
} from "../testing/test_disk.ts";
import { METADATA_DIRECTORY as DIRECTORY, voterOptions } from "../testing/test_voter.ts";
import { LogInspection, recoverCommand } from "./log_start.ts";
import { ReplicaCheckpoint, UNKNOWN_END } from "./replica_checkpoint.ts";
import { snapshotBytes } from "./snapshot.ts";

const ELECTION = { leaderId: 1, leaderEpoch: 1, votedId: 1, dataVersion: 0, voterIds: [1] };

const optionsOf = (files: MemoryFiles) => voterOptions(files, new ManualClock());
const inspect = (files: MemoryFiles, isRestore = false) =>
  new LogInspection({ ...optionsOf(files), isRestore });

/** Returns the state of the segments, the end of the usable records and, after a loss, the former end. */
function summaryOf({ damage, segments, end, requiredEnd, isComplete }: LogInspection): string {
  const state = damage === null ? "intact" : segments === null ? "corrupt" : "short";
  const [found, required] = [end, requiredEnd].map((each) =>
    each === UNKNOWN_END ? "?" : `${each.endOffset}@${each.epoch}`
  );
  return isComplete ? `${state} ${found}` : `${state} ${found} of ${required}`;
}

const RULES: Record<string, [DiskContent, summary: string][]> = {
  "a log has lost records only if it ends before its checkpoint": [
    [{ 0: "L0@1 1@1", synced: "2@1" }, "intact 2@1"],
    [{ 0: "L0@1 1@1", synced: "3@1" }, "short 2@1 of 3@1"],
    [{ 0: "L0@1 L1@2", synced: "3@1" }, "intact 2@2"],
    [{ 0: "L0@1 x1@1", synced: "1@1" }, "intact 1@1"],
    [{ 0: "L0@1 x1@1", synced: "2@1" }, "corrupt 1@1 of 2@1"],
    [{ 0: "L0@1", snapshots: ["3@2"], synced: "3@2" }, "intact 3@2"],
  ],
  "an epoch must agree with the previous batch, the snapshot and the checkpoint": [
    [{ 0: "0@0 L1@1" }, "intact 2@1"],
    [{ 0: "0@1" }, "intact 1@1"],
    [{ 0: "L0@-1" }, "corrupt 0@0 of ?"],
    [{ 0: "L0@1 1@1 2@5" }, "corrupt 2@1 of ?"],
    [{ 0: "L0@1 L1@3", synced: "2@2" }, "corrupt 1@1 of 2@2"],
    [{ 0: "L0@1 L1@3", snapshots: ["2@2"] }, "corrupt 2@2"],
    [{ 0: "L0@1 1@1 2@1", snapshots: ["2@2"] }, "corrupt 2@2"],
    [{ 2: "L2@2 3@2", snapshots: ["2@1"] }, "intact 4@2"],
    [{ 2: "2@2", snapshots: ["2@1"] }, "corrupt 2@1 of ?"],
  ],
  "the batches and segments after corruption show how much was lost": [
    [{ 0: "L0@1 x1@1 2@1 3@1" }, "corrupt 1@1 of 4@1"],
    [{ 0: "L0@1 x1@1 2@1 3@1", synced: "1@1" }, "corrupt 1@1 of 4@1"],
    [{ 0: "L0@1 x1@1 2@1 3@1", synced: "9@1" }, "corrupt 1@1 of 9@1"],
    [{ 0: "L0@1 x1@1 2@1 L3@2", synced: "1@1" }, "corrupt 1@1 of 2@1"],
    [{ 0: "L0@1 77@1" }, "corrupt 1@1 of ?"],
    [{ 0: "L0@1 77@1", synced: "1@1" }, "corrupt 1@1"],
    [{ 5: "" }, "corrupt 0@0 of ?"],
  ],
  "corruption that a snapshot covers is no loss": [
    [{ 0: "x0@1 1@1 2@1", snapshots: ["2@1"] }, "corrupt 3@1"],
    [{ 0: "x0@1 1@1", 2: "", snapshots: ["2@1"] }, "corrupt 2@1"],
    [{ 0: "x0@1 1@7 2@7", snapshots: ["9@1"] }, "corrupt 9@1"],
  ],
  "a hole before the snapshot is a torn tail only if the checkpoint confirms it": [
    [{ 0: "L0@1 hole 3@1 4@1", snapshots: ["1@1"] }, "intact 1@1"],
    [{ 0: "L0@1 hole 3@1 4@1", snapshots: ["3@1"] }, "corrupt 5@1"],
    [{ 0: "L0@1 hole 3@1 4@1", snapshots: ["3@1"], synced: "1@1" }, "intact 3@1"],
  ],
};

for (const [rule, cases] of Object.entries(RULES)) {
  Deno.test(`log inspection: ${rule}`, () => {
    for (const [content, summary] of cases) {
      assertEquals(summaryOf(inspect(diskWith(content))), summary, JSON.stringify(content));
    }
  });
}

Deno.test("log inspection: the log starts at 0 or at the oldest snapshot that its segments continue", () => {
  const cases: [DiskContent, logStartOffset: number, replayed: number[]][] = [
    [{ 0: "L0@1 1@1", 2: "2@1" }, 0, []],
    [{ 0: "L0@1 1@1" }, 3, []],
    [{ 2: "2@1 3@1", 4: "4@1 x5@1", 6: "x6@1" }, 2, [3, 4]],
    [{ 3: "3@1 hole 4@1 5@1" }, 3, [3]],
    [{ 0: "x0@1 1@1 2@1 3@1 4@1" }, 3, [3, 4]],
  ];
  for (const [segments, ...expected] of cases) {
    const found = inspect(diskWith({ ...segments, snapshots: ["1@1", "2@1", "3@1"] }));
    const replayed = Array.from(found.batches(), ({ baseOffset }) => baseOffset);
    assertEquals([found.logStartOffset, replayed], expected, JSON.stringify(segments));
  }
});

Deno.test("log inspection: quarantined batches complete an interrupted repair", () => {
  const files = diskWith({ 0: "L0@1", 9: "", synced: "3@1" });
  files.put(`${DIRECTORY}/damaged-1-0.log.kept`, batchBytes("1@1 2@1"));
  assertEquals(summaryOf(inspect(files)), "short 3@1");
  assertEquals(inspect(files).description, `${segmentFile(0)} ends too early, at offset 1`);
});

Deno.test("log inspection: an empty log next to partitions has lost records, unless it is being restored", () => {
  for (
    const [content, isRestore, summary] of [
      [{}, false, "short 0@0 of ?"],
      [{}, true, "intact 0@0"],
      [{ synced: "0@0" }, false, "intact 0@0"],
      [{ 0: "L0@1" }, false, "intact 1@1"],
      [{ 0: "x0@1 1@1 2@1" }, false, "corrupt 0@0 of 3@1"],
    ] as const
  ) {
    const files = diskWith(content);
    files.createDirectory("/data/orders-0");
    assertEquals(summaryOf(inspect(files, isRestore)), summary);
  }
});

Deno.test("log inspection: a bad sector loses the records that no other file has", () => {
  for (
    const [path, synced, summary] of [
      [segmentFile(0), undefined, "corrupt 2@1 of ?"],
      [segmentFile(0), "2@1", "corrupt 2@1"],
      [snapshotFile("2@1"), undefined, "short 1@1 of 2@1"],
    ] as const
  ) {
    const files = diskWith({ 0: "L0@1", snapshots: ["2@1"], synced });
    files.addBadSector(path);
    assertEquals(summaryOf(inspect(files)), summary);
    assertStringIncludes(inspect(files).description, `Cannot read ${DIRECTORY}`);
  }
});

Deno.test("log inspection: a transient read error is thrown instead of starting a repair", () => {
  for (const failed of [segmentFile(0), snapshotFile("1@1")]) {
    const files = diskWith({ 0: "L0@1", snapshots: ["1@1"] });
    const errors = [new FileSystemError("ENOMEM", failed)];
    files.failure = (_, path) => path === failed ? errors.pop() ?? null : null;
    assertThrows(() => inspect(files), FileSystemError, "ENOMEM");
  }
});

function copyElection(files: MemoryFiles): void {
  new ReplicaCheckpoint(optionsOf(files), inspect(files).recorded!).updateNow({
    election: ELECTION,
  });
}

Deno.test("log inspection: another program may have replaced the checkpointed records in a later epoch", async () => {
  const files = diskWith({ 0: "L0@1 L1@2", synced: "2@1" });
  copyElection(files);
  await writeElectionState(files, DIRECTORY, { ...ELECTION, leaderEpoch: 2 });
  assertEquals(summaryOf(inspect(files)), "intact 2@2");
});

Deno.test("log inspection: a lost vote is a loss of unknown size, unless the checkpoint has a copy", () => {
  const files = diskWith({ 0: "L0@1", synced: "1@1" });
  const summary = () => {
    const found = inspect(files);
    found.distrustLostVote();
    return summaryOf(found);
  };
  assertEquals(summary(), "intact 1@1");
  files.putText(`${DIRECTORY}/${QUORUM_STATE_FILE}`, "garbage");
  assertEquals(summary(), "short 1@1 of ?");
  copyElection(files);
  assertEquals(summary(), "intact 1@1");
});

Deno.test("log inspection: the bootstrap records of a snapshot at offset 0 are not loaded", () => {
  const files = diskWith({});
  files.put(snapshotFile("0@0"), snapshotBytes([new Uint8Array(1)], 0));
  assertEquals(inspect(files).snapshot!.values, []);
});

Deno.test("log inspection: the error names the missing offsets and the recovery command", () => {
  const message = `*.log is missing. The metadata from offset 0 to 2 is unavailable`;
  assertThrows(() => inspect(diskWith({ synced: "3@1" })).requireComplete(), Error, message);
  assertEquals(recoverCommand("/my data/log"), "takhin cluster recover '/my data' --apply");
});
