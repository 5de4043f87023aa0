import { concatenate } from "../../../lib/bytes.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { ClusterClient } from "../../cluster.ts";
import type { ProduceRequests } from "../../producer/produce_requests.ts";
import {
  compact,
  type Entry,
  histories,
  isCommitted,
  LOG_END,
  modelLog,
} from "../testing/model_log.ts";
import { OtherReplicaError, rollbackProducerId, SourceTail } from "./source_tail.ts";
import { surveyTail } from "./survey_tail.ts";
import { CopyBackError, type Tail, walkTail } from "./tail.ts";

const COMMON = { start: 0, topicId: "id", configs: { "cleanup.policy": "compact" } };
const UPDATES = [0, 2, 4].map((offset): Entry => ({
  offset,
  key: "k",
  value: "v",
  outcome: "plain",
}));

/** The source has received `copied`, and has compacted it up to the local offset `cleanedTo`. */
function tailOf(
  local: readonly Entry[],
  copied: readonly Entry[],
  { cleanedTo = 0, producerId = rollbackProducerId(COMMON.topicId) } = {},
): Tail {
  const bytes = concatenate(
    compact(copied, cleanedTo, 0).map((entry) =>
      buildBatch(
        [{ asciiKey: entry.key, asciiValue: entry.value ?? undefined, timestamp: entry.offset }],
        { baseOffset: copied.indexOf(entry), producerId, producerEpoch: 0 },
      )
    ),
  );
  const end = copied.length;
  const fetched = {
    bytes,
    aborted: [],
    logStartOffset: 0,
    lastStableOffset: end,
    highWatermark: end,
  };
  return {
    topic: "t",
    partition: 0,
    promotionOffset: 0,
    local: { ...COMMON, stable: LOG_END, end: LOG_END, log: modelLog(local, 3) },
    source: { ...COMMON, stable: end, end, log: () => Promise.resolve(fetched) },
  };
}

Deno.test("a resumed rollback gives the source each key's latest value, whichever replica leads", async () => {
  const offsets = fc.nat(LOG_END);
  const cleanings = fc.array(fc.tuple(offsets, offsets), { minLength: 3, maxLength: 3 });
  await fc.assert(
    fc.asyncProperty(
      histories,
      cleanings,
      fc.nat(2),
      fc.nat(15),
      offsets,
      async (history, cleaned, oldLeader, count, cleanedTo) => {
        const replicas = cleaned.map(([to, horizon]) => compact(history, to, horizon));
        const copied = replicas[oldLeader].filter(isCommitted).slice(0, count);
        const logs = replicas.map((entries) => modelLog(entries, 3));
        const { local, records } = await surveyTail(
          tailOf([], copied, { cleanedTo }),
          logs,
          [],
          () => {},
        );
        const missing = replicas[logs.indexOf(local.log)].filter(isCommitted).slice(copied.length);
        assertEquals(records, copied.length + missing.length);
        assertEquals(
          compact([...copied, ...missing], LOG_END, LOG_END),
          compact(history, LOG_END, LOG_END),
        );
      },
    ),
  );
});

Deno.test("a replica with fewer records than were copied is rejected, even if the source has compacted them", async () => {
  const tail = tailOf(UPDATES.slice(2), UPDATES.slice(0, 2), { cleanedTo: LOG_END });
  await assertRejects(() => surveyTail(tail, [tail.local.log], [], () => {}), OtherReplicaError);
});

Deno.test("another producer's record in the source is a divergence, even if a follower has an equal one", async () => {
  const tail = tailOf(UPDATES.slice(1), UPDATES.slice(0, 1), { producerId: 1 });
  const logs = [tail.local.log, modelLog(UPDATES, 3)];
  await assertRejects(
    () => surveyTail(tail, logs, [], () => {}),
    CopyBackError,
    "another producer",
  );
});

Deno.test("a copy fails if the source acknowledges it as a duplicate of another replica's records", async () => {
  const tail = tailOf(UPDATES.slice(1), UPDATES.slice(0, 2));
  const target = new SourceTail({ ...tail, source: { ...tail.source, stable: 0, end: 0 } });
  const source = {
    withRetries: (attempt: () => unknown) => attempt(),
    topic: () => COMMON,
  } as unknown as ClusterClient;
  const requests = {
    send: () => Promise.resolve({ errorCode: ErrorCode.NONE, baseOffset: 0 }),
  } as unknown as ProduceRequests;
  const copy = () => walkTail(tail, [], (chunk) => target.append(source, requests, chunk));
  await assertRejects(copy, OtherReplicaError);
});
