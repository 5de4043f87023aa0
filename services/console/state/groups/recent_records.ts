/** Reads the recent records of one group from a partition of a coordinator's topic. */
import type { ServiceHost } from "../../../host.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../../client/consumer/reader.ts";
import { offsetsAt } from "../../../../client/consumer/start_offsets.ts";
import { storedBatches, type StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { fetchStored } from "../../../../client/consumer/transactions.ts";
import { getClusterState } from "../cluster_state.ts";

/** The maximum number of records to scan. The partition also holds the records of other groups. */
const RECORDS_MAX = 200_000;
const FETCH_BYTES = 1024 * 1024;

export interface RecentScan {
  readonly topic: string;
  readonly partition: number;
  readonly groupId: string;
  readonly sinceMs: number;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** `visit` may also get records of other groups. Returns the time from which no record was missed. */
export async function scanRecentRecords(
  serviceHost: ServiceHost,
  { topic, partition, groupId, sinceMs }: RecentScan,
  visit: (record: StoredRecord) => void,
): Promise<number> {
  const { client } = getClusterState(serviceHost).nodes;
  const first = (await offsetsAt(client, topic, [partition], sinceMs)).get(partition)!;
  const logStart = (await listOffsets(client, topic, [partition], EARLIEST)).get(partition)!;
  const end = (await listOffsets(client, topic, [partition], LATEST)).get(partition)!;
  const start = Math.max(first, logStart, end - RECORDS_MAX);
  const isPruned = logStart > 0 && first <= logStart;
  let since = start === first && !isPruned ? sinceMs : null;
  const id = Buffer.from(groupId);
  const filter = { batch: () => true, data: (data: Uint8Array) => bufferOf(data).includes(id) };
  const limits = { maxWaitMs: 0, bytesMax: FETCH_BYTES, isolation: "committed" } as const;
  const { scheduler } = serviceHost;
  for (let offset = start; offset < end;) {
    const positions = new Map([[partition, offset]]);
    const response = await client.withRetries(() => fetchStored(client, topic, positions, limits));
    const fetched = response.get(partition)!;
    if (fetched.bytes.length === 0) break;
    for (const { records, nextOffset, firstTime } of storedBatches(fetched, offset, filter)) {
      since ??= firstTime;
      for (const record of records) {
        if (record.control === null && record.transaction !== "aborted") visit(record);
      }
      offset = nextOffset;
      await scheduler.yieldIfDue();
    }
  }
  return since ?? sinceMs;
}
