/** Reads the topic of a captured table as a read_committed consumer. Row IDs start at 1. */
import type { ClusterClient } from "../../client/cluster.ts";
import { fetchBatches } from "../../client/consumer/fetch.ts";
import { decodeRecords, LATEST } from "../../client/consumer/reader.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";

const FETCH = { isolation: "committed", maxWaitMs: 0 } as const;

/** The last row is followed by at most a commit marker. */
const TAIL_OFFSETS = 2;

const decoder = new TextDecoder();

function idOf(key: Uint8Array | null): number {
  const json = JSON.parse(decoder.decode(key!));
  return (json.payload ?? json).id;
}

export class CapturedTopic {
  constructor(private readonly client: ClusterClient, readonly name: string) {}

  async lastStableOffset(): Promise<number> {
    const { topics } = await this.client.request(ListOffsets, {
      replicaId: -1,
      isolationLevel: 1,
      topics: [{ name: this.name, partitions: [{ partitionIndex: 0, timestamp: LATEST }] }],
    });
    return topics[0].partitions[0].offset;
  }

  private async read(offset: number) {
    const fetched = await fetchBatches(this.client, this.name, new Map([[0, offset]]), FETCH);
    return await decodeRecords(fetched.get(0)!, offset);
  }

  /** Whether the last committed record is this row. It fetches only if the offsets make that possible. */
  async endsWith(id: number): Promise<boolean> {
    const end = await this.lastStableOffset();
    if (end < id) return false;
    const { records } = await this.read(Math.max(0, end - TAIL_OFFSETS));
    return records.length > 0 && idOf(records.at(-1)!.key) === id;
  }

  /** Throws unless the topic has each of the rows exactly once. */
  async verify(rows: number): Promise<void> {
    const isSeen = new Uint8Array(rows + 1);
    let count = 0;
    for (let offset = 0, end = await this.lastStableOffset(); offset < end;) {
      const { records, nextOffset } = await this.read(offset);
      for (const { key } of records) {
        const id = idOf(key);
        if (isSeen[id]++ !== 0) throw new Error(`${this.name} has an extra record for row ${id}`);
      }
      count += records.length;
      offset = nextOffset;
    }
    if (count !== rows) throw new Error(`${this.name} has ${count} records, expected ${rows}`);
  }
}
