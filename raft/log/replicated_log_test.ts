import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ListenerDelivery } from "./listener_delivery.ts";
import { VoterHistory } from "./voter_history.ts";
import { openRaftLog } from "../repair/open_log.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import { batchBytes, type DiskContent, diskWith, parseEnd } from "../testing/test_disk.ts";
import { voterOptions } from "../testing/test_voter.ts";

function open(content: DiskContent = {}): ReplicatedLog {
  const raftLog = openRaftLog(voterOptions(diskWith(content), new ManualClock()));
  return new ReplicatedLog(raftLog, new VoterHistory(), new ListenerDelivery(() => {}));
}

Deno.test("a follower appends fetched batches up to the first invalid or out-of-sequence one", () => {
  const log = open();
  assertEquals(log.appendFetched(batchBytes("0@1 1@1 2@1").subarray(0, -30)), null);
  assertEquals(log.endOffset, 2);
  for (
    const [batches, problem] of [
      ["2@1 x3@1 4@1", "the batch at offset 3 has an invalid CRC"],
      ["5@1", "offset 5 does not follow 2"],
      ["1@1", "offset 1 does not follow 2"],
      ["3@0", "the batch at offset 3 has the earlier epoch 0"],
    ]
  ) assertEquals([log.appendFetched(batchBytes(batches)), log.endOffset], [problem, 3]);
});

Deno.test("a repair takes only the missing batches from another replica, whose log may diverge later", () => {
  const log = open({ 0: "L0@1 x1@1 2@1 3@1" });
  log.appendRepaired(batchBytes("1@1 L2@2 3@2 4@2"));
  assertEquals(log.raftLog.end, parseEnd("4@1"));
});

Deno.test("truncated records are never delivered, and truncated voters no longer apply", async () => {
  const log = open();
  const delivered: string[] = [];
  log.delivery.addListener({
    handleCommit: ({ baseOffset, epoch }) => void delivered.push(`${baseOffset}@${epoch}`),
  });
  log.appendFetched(batchBytes("L0@1 1@1 2@1"));
  log.appendVoters([], 1, 0);
  await log.truncate(2);
  log.appendFetched(batchBytes("L2@2 3@2 4@2"));
  log.delivery.deliverCommitted(4);
  await log.delivery.settled();
  assertEquals([delivered, log.history.latest.voters], [["1@1", "3@2"], null]);
});
