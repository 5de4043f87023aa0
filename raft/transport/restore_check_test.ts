import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import type { PeerRequest } from "../consensus/messages.ts";
import { epochOfRestore, NEVER_RESTORED, RestoreCheck } from "./restore_check.ts";

const RESTORE_MS = Date.UTC(2027, 0, 9);

/** In the order of their age. Null is an empty log. */
const TIMES = [null, NEVER_RESTORED, RESTORE_MS, RESTORE_MS + 1];

function member(restoreTimeMs: number | null, hasHadLeader = false) {
  const errors: string[] = [];
  const check = new RestoreCheck({
    hasHadLeader: () => hasHadLeader,
    onOutdated: ({ message }) => errors.push(message),
    clock: new ManualClock(),
    logger: new LogRecorder(),
  });
  if (restoreTimeMs !== null) check.setRestoreTime(restoreTimeMs);
  return { check, errors };
}

/** One request of each kind, from a log that ends in `epoch`. */
function requestsOf(epoch: number): PeerRequest[] {
  const replica = { id: 2, directoryId: "" };
  const log = { epoch, lastEpoch: epoch };
  return [
    { kind: "vote", ...log, candidate: replica, voter: replica, endOffset: 9, preVote: true },
    { kind: "fetch", ...log, replica, fetchOffset: 9, highWatermark: 0 },
    { kind: "beginEpoch", epoch, leaderId: 2 },
    { kind: "endEpoch", epoch, leaderId: 2, successors: [] },
  ];
}

Deno.test("RestoreCheck: logs of different restores exchange no request, and only the earlier one exits", () => {
  for (const senderMs of TIMES) {
    for (const recipientMs of TIMES) {
      for (const hasHadLeader of [false, true]) {
        const sender = member(senderMs, hasHadLeader);
        const { check: recipient } = member(recipientMs);
        const differ = senderMs !== null && recipientMs !== null && senderMs !== recipientMs;
        for (const request of requestsOf(senderMs === null ? 0 : 2 ** 30)) {
          assertEquals(recipient.admits(request, sender.check.fields), !differ);
        }
        sender.check.onResponse(1, recipient.fields);
        assertEquals(sender.errors.length > 0, differ && senderMs < recipientMs && !hasHadLeader);
        for (const error of sender.errors) assertStringIncludes(error, "restore of 2027-01-09");
      }
    }
  }
});

Deno.test("RestoreCheck: a sender without the tag is rejected only if its epoch precedes the restore", () => {
  const firstEpoch = epochOfRestore(RESTORE_MS) + 1;
  for (const epoch of [0, 1, firstEpoch - 1, firstEpoch]) {
    for (const request of requestsOf(epoch)) {
      assertEquals(member(NEVER_RESTORED).check.admits(request, undefined), true);
      const isAdmitted = member(RESTORE_MS).check.admits(request, undefined);
      assertEquals(isAdmitted, epoch === 0 || epoch === firstEpoch);
    }
  }
});
