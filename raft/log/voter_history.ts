/**
 * What the control records of the metadata log say of its quorum (KIP-853), by offset: a snapshot
 * has the voters of its own offset, whoever they are by the time that it is written.
 */
import { decodeBytes } from "../../protocol/codec/codec.ts";
import { KRaftVersionRecord } from "../../protocol/control_records/kraft_version.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { VotersRecord } from "../../protocol/control_records/voters.ts";

export interface Quorum {
  /** The finalised kraft.version: 1 with dynamic voters. */
  readonly kraftVersion: number;
  /** Null with static voters, whom the configuration names. */
  readonly voters: VotersRecord["voters"] | null;
}

const STATIC_QUORUM: Quorum = { kraftVersion: 0, voters: null };

interface Entry extends Quorum {
  readonly offset: number;
}

export class QuorumHistory {
  /** Ascending in their offsets. */
  private readonly entries: Entry[] = [];

  /** The quorum after the last record that was noted. */
  get latest(): Quorum {
    return this.entries.at(-1) ?? STATIC_QUORUM;
  }

  /** The quorum before the record that changed it last. */
  get former(): Quorum {
    return this.entries.at(-2) ?? STATIC_QUORUM;
  }

  /** Where the record ends that changed the quorum last; 0 where there was none. */
  get endOffset(): number {
    return (this.entries.at(-1)?.offset ?? -1) + 1;
  }

  /** The disks with which a voter was, as far as the log tells. */
  directoriesOf(voterId: number): string[] {
    return this.entries.flatMap(({ voters }) =>
      voters?.find((voter) => voter.voterId === voterId)?.voterDirectoryId ?? []
    );
  }

  /** The log has been cut: what was behind `endOffset` never was. */
  truncate(endOffset: number): void {
    while (this.endOffset > endOffset) this.entries.pop();
  }

  /** The log begins anew with a snapshot, whose last record is at `offset`. */
  restart(offset: number, quorum: Quorum): void {
    this.entries.length = 0;
    this.set(offset, quorum);
  }

  /** The quorum after all records before `endOffset`. */
  before(endOffset: number): Quorum {
    return this.entries.findLast(({ offset }) => offset < endOffset) ?? STATIC_QUORUM;
  }

  /** Takes in a control record; those that do not change the quorum are passed over. */
  note(offset: number, type: number, value: Uint8Array): void {
    if (type === ControlType.KRAFT_VERSION) {
      const { kRaftVersion } = decodeBytes(KRaftVersionRecord, 0, value);
      this.set(offset, { ...this.latest, kraftVersion: kRaftVersion });
    } else if (type === ControlType.KRAFT_VOTERS) {
      const { voters } = decodeBytes(VotersRecord, 0, value);
      this.set(offset, { ...this.latest, voters });
    }
  }

  /** Notes what the quorum is from `offset` on. */
  set(offset: number, { kraftVersion, voters }: Quorum): void {
    this.entries.push({ offset, kraftVersion, voters });
  }
}
