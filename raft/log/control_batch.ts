/**
 * Builds the control batches of the metadata log: leader changes, voter sets, and snapshot headers
 * and footers.
 */
import { encodeBytes } from "../../protocol/codec/codec.ts";
import { controlRecordKey, ControlType } from "../../protocol/control_records/mod.ts";
import { KRaftVersionRecord } from "../../protocol/control_records/kraft_version.ts";
import { LeaderChangeMessage } from "../../protocol/control_records/leader_change.ts";
import { SnapshotFooterRecord } from "../../protocol/control_records/snapshot_footer.ts";
import { SnapshotHeaderRecord } from "../../protocol/control_records/snapshot_header.ts";
import { VotersRecord } from "../../protocol/control_records/voters.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { int64, message } from "../../protocol/schema/schema.ts";
import type { VoterConfiguration } from "./voter_history.ts";

export interface ControlBatchHeader {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly timestamp: number;
}

function controlBatch(
  records: readonly (readonly [type: number, value: Uint8Array])[],
  { baseOffset, leaderEpoch, timestamp }: ControlBatchHeader,
): Uint8Array {
  const keyed = records.map(([type, value]) => ({ key: controlRecordKey(type), value, timestamp }));
  return buildBatch(keyed, { baseOffset, leaderEpoch, control: true });
}

/**
 * Builds a new leader's first batch. It always has version 0, even with dynamic voters: the schema
 * defines a version 1 with directory IDs, but Kafka 4.3 fails to start on a log that contains it.
 */
export function leaderChangeBatch(
  leaderId: number,
  voterIds: readonly number[],
  batchHeader: ControlBatchHeader,
  grantingVoterIds: readonly number[] = voterIds,
): Uint8Array {
  const value = encodeBytes(LeaderChangeMessage, 0, {
    version: 0,
    leaderId,
    voters: voterIds.map((voterId) => ({ voterId })),
    grantingVoters: grantingVoterIds.map((voterId) => ({ voterId })),
  });
  return controlBatch([[ControlType.LEADER_CHANGE, value]], batchHeader);
}

/** Builds a batch that changes the voter set, and also kraft.version unless that is null. */
export function votersBatch(
  voters: VotersRecord["voters"],
  kraftVersion: number | null,
  batchHeader: ControlBatchHeader,
): Uint8Array {
  const value = encodeBytes(VotersRecord, 0, { version: 0, voters });
  const level = kraftVersion === null
    ? []
    : [encodeBytes(KRaftVersionRecord, 0, { version: 0, kRaftVersion: kraftVersion })];
  return controlBatch([
    ...level.map((bytes) => [ControlType.KRAFT_VERSION, bytes] as const),
    [ControlType.KRAFT_VOTERS, value],
  ], batchHeader);
}

/**
 * Builds a snapshot's first batch. `lastContainedLogTimestamp` is the timestamp of the last log
 * batch that the snapshot covers, or 0. With dynamic voters, the batch also contains kraft.version
 * and the voter set.
 */
export function snapshotHeaderBatch(
  batchHeader: ControlBatchHeader,
  lastContainedLogTimestamp: number,
  { kraftVersion, voters }: VoterConfiguration = { kraftVersion: 0, voters: null },
): Uint8Array {
  const header = { version: 0, lastContainedLogTimestamp };
  const records: [type: number, value: Uint8Array][] = [
    [ControlType.SNAPSHOT_HEADER, encodeBytes(SnapshotHeaderRecord, 0, header)],
  ];
  if (kraftVersion > 0) {
    const level = { version: 0, kRaftVersion: kraftVersion };
    records.push([ControlType.KRAFT_VERSION, encodeBytes(KRaftVersionRecord, 0, level)]);
    if (voters !== null) {
      const value = encodeBytes(VotersRecord, 0, { version: 0, voters });
      records.push([ControlType.KRAFT_VOTERS, value]);
    }
  }
  return controlBatch(records, batchHeader);
}

/**
 * Kafka stores a snapshot's end offset only in its file name, so an older snapshot could pass for a
 * newer one. Kafka and earlier versions skip the tagged field that prevents this.
 */
export const TaggedSnapshotFooter = message("SnapshotFooterRecord", {
  versions: "0",
  flexible: "0+",
}, {
  ...SnapshotFooterRecord.fields,
  endOffset: int64("0+", { tag: 10_000, tagged: "0+", default: -1 }),
});

export function snapshotFooterBatch(batchHeader: ControlBatchHeader, endOffset = -1): Uint8Array {
  const value = encodeBytes(TaggedSnapshotFooter, 0, { version: 0, endOffset });
  return controlBatch([[ControlType.SNAPSHOT_FOOTER, value]], batchHeader);
}
