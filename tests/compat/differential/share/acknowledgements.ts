/** Acknowledgements in ShareAcknowledge and ShareFetch: types, validation, atomicity and renewal. */
import { LATEST } from "../groups/levels.ts";
import type { Scenario, ScenarioClient } from "../scenario.ts";
import { LOCK_MS_MIN, Queue, SHARE_LEVELS } from "./setup.ts";
import {
  ACCEPT,
  type Ack,
  GAP,
  REJECT,
  RELEASE,
  RENEW,
  RENEWING,
  sessionsOf,
  topicsOf,
} from "./share_session.ts";

/** Acknowledgements by a member that holds offsets 2 to 9. Another member holds 10 to 13. */
const CASES: Readonly<Record<string, readonly Ack[]>> = {
  "accept": [[2, 9, ACCEPT]],
  "release": [[2, 9, RELEASE]],
  "reject": [[2, 9, REJECT]],
  "gap": [[2, 9, GAP]],
  "renew": [[2, 9, RENEW]],
  "one type per offset": [[2, 6, ACCEPT, RELEASE, REJECT, GAP, RELEASE]],
  "renew among other types": [[2, 4, ACCEPT, RENEW, RELEASE]],
  "several batches": [[2, 3, ACCEPT], [4, 4, RELEASE], [7, 9, REJECT]],
  "the middle": [[4, 7, ACCEPT]],
  "below the start offset": [[0, 1, RELEASE]],
  "across the start offset": [[0, 3, ACCEPT]],
  "across the start offset, per offset": [[0, 3, ACCEPT, ACCEPT, RELEASE, REJECT]],
  "negative offset": [[-1, 3, ACCEPT]],
  "offset below -1": [[-2, 3, ACCEPT]],
  "another member's": [[10, 13, ACCEPT]],
  "partly another member's": [[8, 11, ACCEPT]],
  "valid, then another member's": [[2, 5, ACCEPT], [10, 10, ACCEPT]],
  "not acquired": [[14, 15, ACCEPT]],
  "beyond the log end": [[100, 101, ACCEPT]],
  "reaching beyond the acquired records": [[2, 15, ACCEPT]],
  "valid, then not acquired": [[2, 5, RELEASE], [14, 14, ACCEPT]],
  "first above last": [[3, 2, ACCEPT]],
  "overlapping": [[2, 5, ACCEPT], [4, 7, ACCEPT]],
  "sharing an offset": [[2, 5, ACCEPT], [5, 7, ACCEPT]],
  "descending": [[6, 7, ACCEPT], [2, 3, ACCEPT]],
  "no types": [[2, 3]],
  "too few types": [[2, 4, ACCEPT, ACCEPT]],
  "too many types": [[2, 2, ACCEPT, ACCEPT]],
  "type 5": [[2, 3, 5]],
  "type -1": [[2, 3, ACCEPT, -1]],
};

function acknowledging(acks: readonly Ack[]): Scenario["run"] {
  return async (client) => {
    const queue = await Queue.create(client, { batches: [2, 4, 4, 4, 2], startOffset: 2 });
    const [one, two] = sessionsOf(queue, "one", "two");
    await one.acquire("one acquires", { maxRecords: 8, batchSize: 4 });
    await two.fetch("two acquires", { maxRecords: 4 });
    await one.acknowledge("first", ...acks);
    await queue.describeOffsets("afterward");
    // Version 1 repeats the acknowledgements in a ShareFetch, which has a separate error code.
    if (client.level > 1) await one.acknowledge("repeated", ...acks);
    else await one.fetch("repeated", { maxRecords: 0, ...one.with(...acks) });
    await two.fetch("the available records");
  };
}

async function inFetch(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [2, 2, 2, 2], partitions: 2 });
  const [one] = sessionsOf(queue, "one");
  const maxRecords = 2;
  await one.acquire("acquires", { maxRecords });
  await one.fetch("accepts and acquires", { maxRecords, ...one.with([0, 1, ACCEPT]) });
  await one.fetch("fails and acquires", { maxRecords, ...one.with([2, 7, ACCEPT]) });
  await one.fetch("is malformed and acquires", { maxRecords, ...one.with([3, 2, ACCEPT]) });
  await one.fetch("accepts and gets nothing", one.with([2, 5, ACCEPT]));
  const other = (...acks: Ack[]) => topicsOf(queue.topicId, 1, acks);
  await one.fetch("acquires in another partition", { topics: other(), maxWaitMs: 3_000 });
  await one.sendAcknowledge("partitions succeed independently", {
    topics: [...one.with([6, 9, ACCEPT]).topics, ...other([0, 7, ACCEPT])],
  });
  await one.sendAcknowledge("with a partition that has no batches", {
    topics: [...one.with([6, 7, ACCEPT]).topics, ...other()],
  });
  await queue.describeOffsets("at the end");
}

async function renewal(client: ScenarioClient): Promise<void> {
  const queue = await Queue.create(client, { batches: [4, 2] });
  const [one, two] = sessionsOf(queue, "one", "two");
  await one.acquire("acquires", { maxRecords: 4 });
  await one.sendAcknowledge("without the flag", one.with([0, 3, RENEW]));
  await one.fetch("without the flag", { maxRecords: 0, ...one.with([0, 3, RENEW]) });
  await one.fetch("renews", { ...RENEWING, ...one.with([0, 3, RENEW]) });
  await one.fetch("flag without a renewal", { ...RENEWING, ...one.with([0, 0, ACCEPT]) });
  await one.fetch("flag without acknowledgements", RENEWING);
  await two.open();
  await two.acknowledge("another member's", [1, 1, RENEW]);
  await one.acknowledge("renews and releases", [1, 3, RENEW, RELEASE, RENEW]);
  await one.acknowledge("renews a released record", [2, 2, RENEW]);
  await two.fetch("the delivery count is unaffected");
}

async function renewalDisabled(client: ScenarioClient): Promise<void> {
  const groupConfigs = { "share.renew.acknowledge.enable": "false" };
  const [one] = sessionsOf(await Queue.create(client, { batches: [4], groupConfigs }), "one");
  await one.acquire("acquires");
  await one.acknowledge("renews", [0, 3, RENEW]);
  await one.acknowledge("accepts and renews", [0, 1, ACCEPT, RENEW]);
  await one.acknowledge("accepts", [0, 3, ACCEPT]);
}

async function renewedLock(client: ScenarioClient): Promise<void> {
  const groupConfigs = { "share.record.lock.duration.ms": String(2 * LOCK_MS_MIN) };
  const queue = await Queue.create(client, { batches: [1, 1], groupConfigs });
  const [one, two] = sessionsOf(queue, "one", "two");
  await one.acquire("one acquires");
  await two.fetch("half of the lock duration passes", { maxWaitMs: LOCK_MS_MIN });
  await one.acknowledge("one renews a record", [0, 0, RENEW]);
  await two.acquire("the other record expires first");
  await two.acquire("the renewed record expires later");
}

export const ACKNOWLEDGEMENTS: readonly Scenario[] = [
  ...Object.entries(CASES).map(([name, acks]) => ({
    title: `acknowledging ${name}`,
    levels: SHARE_LEVELS,
    run: acknowledging(acks),
  })),
  { title: "acknowledging in a fetch", levels: SHARE_LEVELS, run: inFetch },
  { title: "renewal", levels: LATEST, run: renewal },
  { title: "renewal disabled", levels: LATEST, run: renewalDisabled },
  { title: "renewed lock", levels: LATEST, run: renewedLock },
];
