/** Reads keys, tombstones and group offsets as a `read_committed` consumer does. */
import { ErrorCode, errorName } from "../../../../protocol/errors.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { endTxnMarkerOf } from "../../../../protocol/records/end_txn_marker.ts";
import { batchesOf, readRecords } from "../../../../protocol/records/read.ts";
import { NAMED_VERSION } from "../../../support/wire_records.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import type { Write } from "./model.ts";
import { DELETE_RETENTION_MS, EVENTS } from "./variant.ts";

const FETCH_BYTES_MAX = 1 << 16;
const READ_COMMITTED = 1;
const LABEL = /<write (\d+)>/;

const decoder = new TextDecoder();

/** Identifies a write in a record's value, including the metadata of an offset commit. */
export const labelOf = ({ id }: Write): string => `<write ${id}>`;

export interface ServedRecord {
  readonly offset: number;
  readonly key: string;
  /** The write's ID, or null for a tombstone or another record without a label. */
  readonly id: number | null;
}

interface Fetched {
  readonly records: readonly ServedRecord[];
  readonly next: number;
  readonly highWatermark: number;
}

/** Each method returns a string that describes the problem if it fails. */
export class Reader {
  constructor(private readonly client: SimulatedClient) {}

  async fetch(node: number, topic: string, fetchOffset: number): Promise<Fetched | string> {
    const [response] = await this.client.send(node, Fetch, NAMED_VERSION, [{
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: READ_COMMITTED,
      sessionEpoch: -1,
      topics: [{ topic, partitions: [{ fetchOffset, partitionMaxBytes: FETCH_BYTES_MAX }] }],
    }]);
    const result = response?.responses[0].partitions[0];
    if (result?.errorCode !== ErrorCode.NONE) {
      return errorName(result?.errorCode ?? ErrorCode.NETWORK_EXCEPTION);
    }
    const upcoming = (result.abortedTransactions ?? []).toSorted((a, b) =>
      a.firstOffset - b.firstOffset
    );
    const aborted = new Set<number>();
    const records: ServedRecord[] = [];
    let next = fetchOffset;
    for (const batch of batchesOf(result.records ?? new Uint8Array(0))) {
      next = batch.nextOffset;
      while (upcoming[0]?.firstOffset < next) aborted.add(upcoming.shift()!.producerId);
      if (batch.isControl) {
        if (endTxnMarkerOf(batch)?.committed === false) aborted.delete(batch.producerId);
      } else if (!batch.isTransactional || !aborted.has(batch.producerId)) {
        for (const { offset, key, value } of readRecords(batch)) {
          const label = value && LABEL.exec(decoder.decode(value));
          records.push({ offset, key: decoder.decode(key!), id: label && Number(label[1]) });
        }
      }
    }
    return { records, next, highWatermark: result.highWatermark };
  }

  /** Reads from offset 0 to the high watermark. */
  async readAll(node: number, topic: string): Promise<ServedRecord[] | string> {
    const { sim } = this.client;
    const startMs = sim.nowMs;
    const records: ServedRecord[] = [];
    for (let position = 0;;) {
      const fetched = await this.fetch(node, topic, position);
      if (typeof fetched === "string") return `Fetch from ${topic} fails with ${fetched}`;
      records.push(...fetched.records);
      if (fetched.next >= fetched.highWatermark) break;
      if (fetched.next === position) return `a consumer of ${topic} is stuck at offset ${position}`;
      position = fetched.next;
    }
    // By the definition of delete.retention.ms, a slower consumer may miss a tombstone.
    return sim.nowMs - startMs < DELETE_RETENTION_MS ? records : `reading ${topic} takes too long`;
  }

  /** Returns the stable offset of each group that has one. */
  async groupOffsets(
    node: number,
    groupIds: readonly string[],
  ): Promise<Map<string, number> | string> {
    const topics = [{ name: EVENTS, partitionIndexes: [0] }];
    const [response] = await this.client.send(node, OffsetFetch, 8, [
      { groups: groupIds.map((groupId) => ({ groupId, topics })), requireStable: true },
    ]);
    if (response === null) return "OffsetFetch gets no response";
    const offsets = new Map<string, number>();
    for (const { groupId, errorCode, topics } of response.groups) {
      const code = errorCode || topics[0].partitions[0].errorCode;
      if (code !== ErrorCode.NONE) return `OffsetFetch of ${groupId} fails with ${errorName(code)}`;
      const { committedOffset } = topics[0].partitions[0];
      if (committedOffset >= 0) offsets.set(groupId, committedOffset);
    }
    return offsets;
  }

  /** Consumes a topic during the faults, before compaction can hide a record. Returns all that was served. */
  async follow(topic: string, isDone: () => boolean): Promise<ServedRecord[]> {
    const { client } = this;
    const records: ServedRecord[] = [];
    for (let position = 0; !isDone(); await client.think()) {
      const { node } = await client.leaderOf({ topic, partition: 0 });
      const fetched = await this.fetch(node, topic, position);
      if (fetched === "OFFSET_OUT_OF_RANGE") position = 0;
      else if (typeof fetched === "string") client.invalidateLeader({ topic, partition: 0 });
      else {
        records.push(...fetched.records);
        position = fetched.next;
      }
    }
    return records;
  }
}
