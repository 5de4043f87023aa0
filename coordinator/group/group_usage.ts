/** Estimates the size of a shard's groups from their latest records, whatever the record type. */
import { estimatedBytes } from "../../lib/collections/estimated_bytes.ts";
import type { GroupRecord } from "../../protocol/group_records/mod.ts";
import type { StateUsage } from "../runtime/state_budget.ts";
import type { GroupStore } from "./group_store.ts";
import type { OffsetRecord } from "./offsets/committed_offset.ts";
import type { OffsetManager } from "./offsets/offset_manager.ts";

/** The objects, map entries and timers behind one record. */
const RECORD_BYTES = 256;

const isOffset = (record: GroupRecord): record is OffsetRecord =>
  record.type === "OffsetCommit" || record.type === "LegacyOffsetCommit";

const idOf = ({ type, key }: GroupRecord) => type + JSON.stringify(key, Object.keys(key).sort());

const bytesOf = ({ key, value }: GroupRecord) =>
  value === null ? 0 : RECORD_BYTES + estimatedBytes(key) + estimatedBytes(value);

export class GroupUsage implements StateUsage<GroupRecord> {
  /** Offsets are too numerous for this map, so their store tracks their size. */
  private readonly sizes = new Map<string, number>();
  private recordBytes = 0;

  constructor(private readonly groups: GroupStore, private readonly offsets: OffsetManager) {}

  get bytes(): number {
    return this.recordBytes + this.groups.bytes + this.offsets.bytes;
  }

  replay(record: GroupRecord): void {
    if (isOffset(record)) return;
    const id = idOf(record);
    const bytes = bytesOf(record);
    this.recordBytes += bytes - (this.sizes.get(id) ?? 0);
    if (bytes === 0) this.sizes.delete(id);
    else this.sizes.set(id, bytes);
  }

  growthOf(record: GroupRecord): number {
    if (isOffset(record)) return this.offsets.growthOf(record);
    return bytesOf(record) - (this.sizes.get(idOf(record)) ?? 0);
  }

  createsId({ key, value }: GroupRecord): boolean {
    return value !== null &&
      this.groups.find("group" in key ? key.group : key.groupId) === undefined;
  }
}
