/** Control batches of the metadata log: a new leader, the frame of a snapshot. */
import { encodeBytes } from "../../protocol/codec/codec.ts";
import { controlRecordKey, ControlType } from "../../protocol/control_records/mod.ts";
import { KRaftVersionRecord } from "../../protocol/control_records/kraft_version.ts";
import { LeaderChangeMessage } from "../../protocol/control_records/leader_change.ts";
import { SnapshotFooterRecord } from "../../protocol/control_records/snapshot_footer.ts";
import { SnapshotHeaderRecord } from "../../protocol/control_records/snapshot_header.ts";
import { VotersRecord } from "../../protocol/control_records/voters.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import type { Quorum } from "./voter_history.ts";

export interface ControlBatchPlace {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly timestamp: number;
}

function controlBatch(
  records: readonly (readonly [type: number, value: Uint8Array])[],
  { baseOffset, leaderEpoch, timestamp }: ControlBatchPlace,
): Uint8Array {
  const keyed = records.map(([type, value]) => ({ key: controlRecordKey(type), value, timestamp }));
  return buildBatch(keyed, { baseOffset, leaderEpoch, control: true });
}

/** A voter as control records name it. */
export interface Voter {
  readonly voterId: number;
  readonly voterDirectoryId: string;
}

/**
 * The first batch of a new leader, with those who voted for it: all, unless it says otherwise. Version 1
 * carries directory ids (kraft.version 1).
 */
export function leaderChangeBatch(
  leaderId: number,
  voters: readonly Voter[],
  version: number,
  place: ControlBatchPlace,
  grantingVoters: readonly Voter[] = voters,
): Uint8Array {
  const listed = (named: readonly Voter[]) =>
    named.map(({ voterId, voterDirectoryId }) =>
      version > 0 ? { voterId, voterDirectoryId } : { voterId }
    );
  const message = {
    version,
    leaderId,
    voters: listed(voters),
    grantingVoters: listed(grantingVoters),
  };
  const value = encodeBytes(LeaderChangeMessage, version, message);
  return controlBatch([[ControlType.LEADER_CHANGE, value]], place);
}

/** Who votes from here on; with a kraft.version where that changes along. */
export function votersBatch(
  voters: VotersRecord["voters"],
  kraftVersion: number | null,
  place: ControlBatchPlace,
): Uint8Array {
  const value = encodeBytes(VotersRecord, 0, { version: 0, voters });
  const level = kraftVersion === null
    ? []
    : [encodeBytes(KRaftVersionRecord, 0, { version: 0, kRaftVersion: kraftVersion })];
  return controlBatch([
    ...level.map((bytes) => [ControlType.KRAFT_VERSION, bytes] as const),
    [ControlType.KRAFT_VOTERS, value],
  ], place);
}

/**
 * The first batch of a snapshot. `lastContainedLogTimestamp` is the time of the last batch of the log
 * that is in it, 0 where there is none. With dynamic voters the quorum stands here as well.
 */
export function snapshotHeaderBatch(
  place: ControlBatchPlace,
  lastContainedLogTimestamp: number,
  { kraftVersion, voters }: Quorum = { kraftVersion: 0, voters: null },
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
  return controlBatch(records, place);
}

export function snapshotFooterBatch(place: ControlBatchPlace): Uint8Array {
  const value = encodeBytes(SnapshotFooterRecord, 0, { version: 0 });
  return controlBatch([[ControlType.SNAPSHOT_FOOTER, value]], place);
}
