/** What a group has committed lately: the records of its partition of `__consumer_offsets`, with their times. */
import { LATEST, listOffsets } from "../../../../client/consumer/reader.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import { GROUP_METADATA_TOPIC } from "../../../../config/internal_topics.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import { groupRecords } from "../../../../protocol/group_records/mod.ts";
import { fetchStored } from "../../../../client/consumer/transactions.ts";
import { offsetsAt } from "../../records/starts.ts";
import { storedBatches, type StoredRecord } from "../../records/stored_records.ts";
import { Turns } from "../../../../lib/async/event_loop_yield.ts";
import type { By } from "../caller_context.ts";
import { stateOf } from "../cluster_state.ts";

/** Records that are looked at: all groups of the partition write there. */
const RECORDS_MAX = 200_000;
const FETCH_BYTES = 1024 * 1024;

/** The record types of committed offsets, the older one included. */
const OFFSET_COMMIT_MAX = 1;

export interface Commit {
  /** Milliseconds since 1970. */
  readonly time: number;
  /** Null where the offset was forgotten. */
  readonly offset: number | null;
}

export interface Commits {
  /** From when on they are complete. */
  readonly since: number;
  /** By `partitionName`, the oldest first. */
  readonly byPartition: ReadonlyMap<string, readonly Commit[]>;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The partition's name with what was committed; null for any other record. */
function commitIn({ key, value, timestamp }: StoredRecord, groupId: string) {
  const type = key === null || key.length < 2 ? -1 : (key[0] << 8) | key[1];
  if (type < 0 || type > OFFSET_COMMIT_MAX) return null;
  const record = groupRecords.decode(key!, value);
  if (record.type !== "OffsetCommit" && record.type !== "LegacyOffsetCommit") return null;
  const { group, topic, partition } = record.key;
  if (group !== groupId) return null;
  const commit: Commit = { time: timestamp, offset: record.value?.offset ?? null };
  return { name: partitionName(topic, partition), commit };
}

/** The commits of a time or later. Whoever asks for them may see the group. */
export async function commitsSince(
  { surface }: By,
  groupId: string,
  sinceMs: number,
): Promise<Commits> {
  const byPartition = new Map<string, Commit[]>();
  const count = surface.topics.get(GROUP_METADATA_TOPIC)?.partitions.length ?? 0;
  if (count === 0) return { since: sinceMs, byPartition };
  const { client } = stateOf(surface).nodes;
  const partition = hashOf(groupId) % count;
  const first = (await offsetsAt(client, GROUP_METADATA_TOPIC, [partition], sinceMs)).get(
    partition,
  )!;
  const end = (await listOffsets(client, GROUP_METADATA_TOPIC, [partition], LATEST)).get(
    partition,
  )!;
  const begin = Math.max(first, end - RECORDS_MAX);
  let since = begin === first ? sinceMs : null;
  const id = Buffer.from(groupId);
  const wanted = { batch: () => true, data: (data: Uint8Array) => bufferOf(data).includes(id) };
  const limits = { maxWaitMs: 0, bytesMax: FETCH_BYTES, isolation: "committed" } as const;
  const turns = new Turns(surface);
  for (let offset = begin; offset < end;) {
    const asked = new Map([[partition, offset]]);
    const fetched = (await client.retrying(() =>
      fetchStored(client, GROUP_METADATA_TOPIC, asked, limits)
    ))
      .get(partition)!;
    turns.hadRest();
    if (fetched.bytes.length === 0) break;
    for (const { records, nextOffset, firstTime } of storedBatches(fetched, offset, wanted)) {
      since ??= firstTime;
      for (const record of records) {
        if (record.control !== null || record.transaction === "aborted") continue;
        const found = commitIn(record, groupId);
        if (found === null) continue;
        const known = byPartition.get(found.name);
        if (known === undefined) byPartition.set(found.name, [found.commit]);
        else known.push(found.commit);
      }
      offset = nextOffset;
      await turns.next();
    }
  }
  return { since: since ?? sinceMs, byPartition };
}
