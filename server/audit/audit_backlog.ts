/**
 * Audit events waiting to be written to the topic. Changes have a separate limit, so other events
 * cannot displace them.
 */

export interface AuditRecord {
  readonly value: Uint8Array;
  readonly timestamp: number;
  readonly isChange: boolean;
}

const CHANGE_BYTES_MAX = 32 * 1024 * 1024;
const OTHER_BYTES_MAX = 4 * 1024 * 1024;

export class AuditBacklog {
  /** In arrival order. */
  private readonly records = new Set<AuditRecord>();
  private readonly changes = { bytes: 0, bytesMax: CHANGE_BYTES_MAX };
  private readonly others = { bytes: 0, bytesMax: OTHER_BYTES_MAX };

  get size(): number {
    return this.records.size;
  }

  /** Returns false if there is no capacity for this kind of event. */
  add(record: AuditRecord): boolean {
    const share = record.isChange ? this.changes : this.others;
    if (share.bytes + record.value.length > share.bytesMax) return false;
    share.bytes += record.value.length;
    this.records.add(record);
    return true;
  }

  remove(record: AuditRecord): void {
    if (!this.records.delete(record)) return;
    (record.isChange ? this.changes : this.others).bytes -= record.value.length;
  }

  /** The oldest records, up to the one that reaches `bytesMax`. They stay until they are removed. */
  oldest(bytesMax: number): AuditRecord[] {
    const batch: AuditRecord[] = [];
    let bytes = 0;
    for (const record of this.records) {
      batch.push(record);
      bytes += record.value.length;
      if (bytes >= bytesMax) break;
    }
    return batch;
  }
}
