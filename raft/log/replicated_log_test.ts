import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { ListenerDelivery } from "./listener_delivery.ts";
import { VoterHistory } from "./voter_history.ts";
import { openRaftLog } from "../repair/open_log.ts";
import { ReplicatedLog } from "./replicated_log.ts";
import { voterOptions } from "../testing/test_voter.ts";

function batchAt(baseOffset: number): Uint8Array {
  const record = { value: new TextEncoder().encode("value"), timestamp: 0 };
  return buildBatch([record], { baseOffset, leaderEpoch: 1 });
}

function joined(...parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

Deno.test("a follower appends fetched batches up to the first invalid or out-of-sequence one", () => {
  const files = openRaftLog(voterOptions(new MemoryFiles(), new ManualClock()));
  const log = new ReplicatedLog(files, new VoterHistory(), new ListenerDelivery(() => {}));
  const partial = batchAt(2).subarray(0, 40);
  assertEquals(log.appendFetched(joined(batchAt(0), batchAt(1), partial)), null);
  assertEquals(log.endOffset, 2);

  const corrupt = batchAt(3);
  corrupt[corrupt.length - 1] ^= 1;
  const problem = log.appendFetched(joined(batchAt(2), corrupt, batchAt(4)));
  assertEquals(problem, "the batch at offset 3 has an invalid CRC");
  assertEquals(log.endOffset, 3);

  assertEquals(log.appendFetched(batchAt(5)), "offset 5 does not follow 2");
  assertEquals(log.appendFetched(batchAt(1)), "offset 1 does not follow 2");
  assertEquals(log.endOffset, 3);
  files.abandon();
});
