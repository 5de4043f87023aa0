/**
 * The history of kraft.version and the voter set, from the log's control records (KIP-853). It is
 * indexed by offset because a snapshot must contain the voters at its end offset, not those at the
 * time it is written.
 */
import { decodeBytes } from "../../protocol/codec/codec.ts";
import { KRaftVersionRecord } from "../../protocol/control_records/kraft_version.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { VotersRecord } from "../../protocol/control_records/voters.ts";

export interface VoterConfiguration {
  /** The finalized kraft.version, which is 1 with dynamic voters. */
  readonly kraftVersion: number;
  /** Null with static voters, which come from the configuration. */
  readonly voters: VotersRecord["voters"] | null;
}

const STATIC_QUORUM: VoterConfiguration = { kraftVersion: 0, voters: null };

interface Entry extends VoterConfiguration {
  readonly offset: number;
}

export class VoterHistory {
  /** In ascending offset order. */
  private readonly entries: Entry[] = [];

  /** The state at the log end, committed or not. */
  get latest(): VoterConfiguration {
    return this.entries.at(-1) ?? STATIC_QUORUM;
  }

  /** The state before the latest change. */
  get former(): VoterConfiguration {
    return this.entries.at(-2) ?? STATIC_QUORUM;
  }

  /** The offset after the latest change, or 0 if there was none. */
  get endOffset(): number {
    return (this.entries.at(-1)?.offset ?? -1) + 1;
  }

  /** Returns the directory ids that a voter has had in the retained history, oldest first. */
  directoriesOf(voterId: number): string[] {
    return this.entries.flatMap(({ voters }) =>
      voters?.find((voter) => voter.voterId === voterId)?.voterDirectoryId ?? []
    );
  }

  /** Drops the changes at or above `endOffset` after the log is truncated. */
  truncate(endOffset: number): void {
    while (this.endOffset > endOffset) this.entries.pop();
  }

  /** Resets the history to a snapshot whose last record is at `offset`. */
  restart(offset: number, quorum: VoterConfiguration): void {
    this.entries.length = 0;
    this.set(offset, quorum);
  }

  /** Returns the state after all records below `endOffset`. */
  before(endOffset: number): VoterConfiguration {
    return this.entries.findLast(({ offset }) => offset < endOffset) ?? STATIC_QUORUM;
  }

  /** Applies a control record. Unrelated control records are ignored. */
  applyControlRecord(offset: number, type: number, value: Uint8Array): void {
    if (type === ControlType.KRAFT_VERSION) {
      const { kRaftVersion } = decodeBytes(KRaftVersionRecord, 0, value);
      this.set(offset, { ...this.latest, kraftVersion: kRaftVersion });
    } else if (type === ControlType.KRAFT_VOTERS) {
      const { voters } = decodeBytes(VotersRecord, 0, value);
      this.set(offset, { ...this.latest, voters });
    }
  }

  /** Sets the state from `offset` on. */
  set(offset: number, { kraftVersion, voters }: VoterConfiguration): void {
    this.entries.push({ offset, kraftVersion, voters });
  }
}
