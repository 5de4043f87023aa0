import { silentLog } from "../../../lib/logging/log_output.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { DeliveryState } from "../persister.ts";
import type { RecordStates } from "./record_states.ts";
import { SharePartition } from "./share_partition.ts";

const KEY = { groupId: "group", topicId: "topic", partition: 0 };
const RANGE = { firstOffset: 5, lastOffset: 9, deliveryState: 0, deliveryCount: 1 };
const STORED = { stateEpoch: 1, startOffset: 5, stateBatches: [RANGE] };

const BUGS: Record<string, (states: RecordStates) => void> = {
  "a lower start offset": (states) => states.startOffset--,
  "a lock without an owner": ({ runs }) => runs[0].state = DeliveryState.ACQUIRED,
  "an acknowledgement without a lock": ({ runs }) => runs[0].pendingState = DeliveryState.ARCHIVED,
};

Deno.test("SharePartition: invalid state is logged and unloaded, and not stored", () => {
  for (const [name, plant] of Object.entries(BUGS)) {
    const events: string[] = [];
    const partition = new SharePartition(KEY, 0, STORED, STORED.startOffset, {
      clock: new ManualClock(),
      logger: { ...silentLog, error: () => events.push("logged") },
      persister: { write: () => Promise.resolve(void events.push("stored")) },
      deadLetters: null,
      settings: {
        lockDurationMs: 1000,
        deliveryCountLimit: 5,
        recordLocksMax: 100,
        isRenewEnabled: true,
        retryBackoffMs: 0,
        retryBackoffMsMax: 0,
      },
      onDue() {},
      onWritten: () => events.push("notified"),
    });
    plant(partition.states);
    partition.confirm(0);
    assertEquals([events, partition.isClosed], [["logged", "notified"], true], name);
  }
});
