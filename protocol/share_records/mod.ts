/**
 * The records of `__share_group_state`, by their type key; framing: `protocol/coordinator_record.ts`.
 */
import { CoordinatorRecords, type RecordOf, recordTypes } from "../coordinator_record.ts";
import { ShareSnapshotKey, ShareSnapshotValue } from "./00_share_snapshot.ts";
import { ShareUpdateKey, ShareUpdateValue } from "./01_share_update.ts";

const SHARE_RECORD_TABLE = {
  ShareSnapshot: { type: 0, key: ShareSnapshotKey, value: ShareSnapshotValue },
  ShareUpdate: { type: 1, key: ShareUpdateKey, value: ShareUpdateValue },
} as const;

export type ShareRecord = RecordOf<typeof SHARE_RECORD_TABLE>;

export const shareRecords = new CoordinatorRecords(SHARE_RECORD_TABLE);

/** The record types of this topic. */
export const SHARE_RECORDS = recordTypes(SHARE_RECORD_TABLE);
