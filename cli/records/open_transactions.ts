/**
 * A read_committed export ends at the first open transaction of a partition, which hides the records
 * that other producers have committed since. This waits until those records are readable.
 */
import type { ClusterClient } from "../../client/cluster.ts";
import { LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { storedBatches } from "../../client/consumer/stored_records.ts";
import { type Clock, sleepKeepingAlive } from "../../lib/async/clock.ts";
import { fetchExisting } from "../../services/records/complete_read.ts";
import { InputError } from "../command.ts";
import { partitionsText } from "./read_options.ts";

/** A commit is acknowledged before its markers are written, so it looks open for a moment. */
const MARKER_WAIT_MS = 1_000;

/** With Kafka's defaults, a coordinator aborts the transaction of a dead producer within 70 s. */
const WAIT_MS_MAX = 75_000;

const POLL_MS = 50;

interface ExportRange {
  readonly partitions: readonly number[];
  readonly from?: number;
  readonly to?: number;
}

interface WaitOptions {
  readonly clock: Clock;
  /** Called at most once, before a wait that the user would notice. */
  readonly onWait: (message: string) => void;
}

/** Offsets by partition. */
type Offsets = ReadonlyMap<number, number>;

/** Returns the partitions whose last stable offset is still below the target after `waitMs`. */
async function waitUntilStable(
  client: ClusterClient,
  topic: string,
  targets: Offsets,
  clock: Clock,
  waitMs: number,
): Promise<number[]> {
  const deadlineMs = clock.monotonic() + waitMs;
  for (let blocked = [...targets.keys()];;) {
    const stable = await listOffsets(client, topic, blocked, LATEST, "committed");
    blocked = blocked.filter((partition) => stable.get(partition)! < targets.get(partition)!);
    if (blocked.length === 0 || clock.monotonic() >= deadlineMs) return blocked;
    await sleepKeepingAlive(clock, POLL_MS);
  }
}

/**
 * Returns the offset after the last committed record of the export that an open transaction hides,
 * or 0 if there is none. Only records before `end` count, but their markers may be after it.
 */
async function endOfHiddenRecords(
  client: ClusterClient,
  { topic, partition, end }: { topic: string; partition: number; end: number },
  { from = -Infinity, to = Infinity }: ExportRange,
): Promise<number> {
  const { topicId } = await client.topic(topic);
  const latest = async (isolation: "committed" | "uncommitted") =>
    (await listOffsets(client, topic, [partition], LATEST, isolation)).get(partition)!;
  const openEndByProducer = new Map<number, number>();
  let hiddenEnd = 0;
  let offset = await latest("committed");
  for (const highWatermark = await latest("uncommitted"); offset < highWatermark;) {
    const position = { topic, topicId, partition, offset };
    const fetched = await fetchExisting(client, position, { isolation: "uncommitted" });
    if (fetched.lastStableOffset >= end) return 0;
    for (const { records, nextOffset, unreadable } of storedBatches(fetched, offset)) {
      if (unreadable !== null && unreadable.offset < end) hiddenEnd = nextOffset;
      for (const { batch, control, timestamp } of records) {
        const { producerId } = batch;
        if (control !== null) {
          const transactionEnd = openEndByProducer.get(producerId) ?? 0;
          if (control === "COMMIT") hiddenEnd = Math.max(hiddenEnd, transactionEnd);
          openEndByProducer.delete(producerId);
        } else if (batch.baseOffset < end && timestamp >= from && timestamp < to) {
          if (batch.isTransactional) openEndByProducer.set(producerId, nextOffset);
          else hiddenEnd = nextOffset;
        }
      }
      offset = nextOffset;
    }
  }
  return hiddenEnd;
}

/**
 * Waits until every record that is committed now can be read. Returns the partitions in which a
 * transaction stays open, but hides no such record. Throws `InputError` and `KafkaError`.
 */
export async function waitForCommittedRecords(
  client: ClusterClient,
  topic: string,
  range: ExportRange,
  { clock, onWait }: WaitOptions,
): Promise<number[]> {
  const ends = await listOffsets(client, topic, range.partitions, LATEST);
  const open = await waitUntilStable(client, topic, ends, clock, MARKER_WAIT_MS);
  const targets = new Map<number, number>();
  for (const partition of open) {
    const end = ends.get(partition)!;
    const hiddenEnd = await endOfHiddenRecords(client, { topic, partition, end }, range);
    if (hiddenEnd > 0) targets.set(partition, hiddenEnd);
  }
  if (targets.size === 0) return open;
  const seconds = WAIT_MS_MAX / 1_000;
  const waiting = partitionsText([...targets.keys()]);
  onWait(`waiting up to ${seconds} s for an open transaction in ${waiting} to end`);
  const blocked = await waitUntilStable(client, topic, targets, clock, WAIT_MS_MAX);
  if (blocked.length === 0) return await waitUntilStable(client, topic, ends, clock, 0);
  throw new InputError(
    `an open transaction in ${partitionsText(blocked)} hides committed records, and did not end ` +
      `within ${seconds} s. Export again after it ends, abort it (see "takhin transaction list" ` +
      'and "takhin transaction abort"), or include uncommitted records with --isolation uncommitted',
  );
}
