/**
 * The records of control batches. The key is an int16 version (0) followed by an int16 type, and
 * the value is the message of that type.
 */
import { decodeBytes } from "../codec/codec.ts";
import type { Message } from "../schema/schema.ts";
import { ControlRecordTypeSchema } from "./control_record_type.ts";
import { EndTxnMarker } from "./end_txn_marker.ts";
import { KRaftVersionRecord } from "./kraft_version.ts";
import { LeaderChangeMessage } from "./leader_change.ts";
import { SnapshotFooterRecord } from "./snapshot_footer.ts";
import { SnapshotHeaderRecord } from "./snapshot_header.ts";
import { VotersRecord } from "./voters.ts";

/** The types of control records (`ControlRecordType` in Kafka). */
export const ControlType = {
  ABORT: 0,
  COMMIT: 1,
  LEADER_CHANGE: 2,
  SNAPSHOT_HEADER: 3,
  SNAPSHOT_FOOTER: 4,
  KRAFT_VERSION: 5,
  KRAFT_VOTERS: 6,
} as const;

/** The messages that control records carry. */
export const CONTROL_RECORDS = [
  ControlRecordTypeSchema,
  EndTxnMarker,
  KRaftVersionRecord,
  LeaderChangeMessage,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
  VotersRecord,
];

const RAFT_MESSAGES: ReadonlyMap<number, Message> = new Map<number, Message>(
  Object.entries({
    [ControlType.LEADER_CHANGE]: LeaderChangeMessage,
    [ControlType.SNAPSHOT_HEADER]: SnapshotHeaderRecord,
    [ControlType.SNAPSHOT_FOOTER]: SnapshotFooterRecord,
    [ControlType.KRAFT_VERSION]: KRaftVersionRecord,
    [ControlType.KRAFT_VOTERS]: VotersRecord,
  }).map(([type, message]) => [Number(type), message]),
);

/**
 * Decodes a KRaft control record, whose value starts with its version. Returns the data with its
 * declaration and version, or undefined for other control records. Throws `DecodeError` if it is
 * corrupt.
 */
export function decodeRaftControlRecord(type: number, value: Uint8Array) {
  const message = RAFT_MESSAGES.get(type);
  if (message === undefined || value.length < 2) return undefined;
  const version = (value[0] << 8) | value[1];
  return { message, version, data: decodeBytes(message, version, value) };
}

/** The key of a control record of the given type. */
export function controlRecordKey(type: number): Uint8Array {
  return new Uint8Array([0, 0, type >> 8, type & 0xff]);
}
