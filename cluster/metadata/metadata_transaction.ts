/**
 * Buffers the records of a metadata transaction (KIP-868) until it ends, and drops them if it
 * aborts. Transactions make changes atomic that do not fit in one batch.
 */
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";

export class MetadataTransaction {
  /** The records of the open transaction, or null. */
  private open: MetadataRecord[] | null = null;

  get isOpen(): boolean {
    return this.open !== null;
  }

  /** Consumes records in log order and returns those that are ready to apply. */
  consume(records: Iterable<MetadataRecord>): MetadataRecord[] {
    const readyRecords: MetadataRecord[] = [];
    for (const record of records) {
      switch (record.type) {
        case "BeginTransactionRecord":
          this.open = [];
          break;
        case "AbortTransactionRecord":
          this.open = null;
          break;
        case "EndTransactionRecord":
          readyRecords.push(...this.open ?? []);
          this.open = null;
          break;
        default:
          (this.open ?? readyRecords).push(record);
      }
    }
    return readyRecords;
  }
}
