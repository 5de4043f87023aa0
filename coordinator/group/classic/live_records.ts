/**
 * Tracks which in-memory group produced each record.
 *
 * A classic group changes before its record is written, and has state that the record lacks:
 * pending requests and timers. Replaying a record that a live group produced therefore stores that
 * same object. Groups are rebuilt from records only during loading. A rejected record leaves the
 * store unchanged.
 */
import type { ClassicGroup } from "./classic_group.ts";
import {
  currentGroupRecord,
  type GroupMetadataRecord,
  groupRecord,
  newGroupRecord,
} from "./group_record.ts";

export class LiveRecords {
  private readonly writers = new WeakMap<GroupMetadataRecord, ClassicGroup>();

  /** Builds the group's record with the given assignments (default: the current ones). */
  of(group: ClassicGroup, assignments?: ReadonlyMap<string, Uint8Array>): GroupMetadataRecord {
    return this.trackWriter(
      group,
      assignments === undefined ? currentGroupRecord(group) : groupRecord(group, assignments),
    );
  }

  /** Builds the record of a newly created group. */
  newGroupRecord(group: ClassicGroup): GroupMetadataRecord {
    return this.trackWriter(group, newGroupRecord(group));
  }

  private trackWriter(group: ClassicGroup, record: GroupMetadataRecord): GroupMetadataRecord {
    this.writers.set(record, group);
    return record;
  }

  /**
   * Returns the group that produced the record, or undefined if the record was read from the log.
   */
  writerOf(record: GroupMetadataRecord): ClassicGroup | undefined {
    return this.writers.get(record);
  }
}
