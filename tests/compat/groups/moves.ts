/**
 * Computes how partitions moved in each phase of a group's history, and what members consumed
 * meanwhile.
 */
import { type GroupEvent, type History, type Phase, sortedByTime } from "./history.ts";

export interface PhaseMoves {
  readonly phase: Phase;
  /** The number of partitions whose owner changed in this phase. */
  readonly moved: number;
  /** Partitions that a member released and owned again at the end of the phase. */
  readonly returned: readonly string[];
  /**
   * The number of records consumed from retained partitions between the first and last assignment
   * change.
   */
  readonly consumedMeanwhile: number;
}

/** The owner of each partition, or `NO_OWNER`. */
type Owners = readonly number[];

const NO_OWNER = -1;

/** Returns the moves of each phase, in order. */
export function findPartitionMoves({ events, phases, partitions }: History): PhaseMoves[] {
  const all = sortedByTime(events);
  let owners: Owners = new Array(partitions).fill(NO_OWNER);
  return phases.map((phase) => {
    const within = all.filter(({ at }) => at >= phase.from && at < phase.to);
    const before = owners;
    owners = ownersAfter(before, within);
    return movesWithin(phase, within, before, owners);
  });
}

function ownersAfter(before: Owners, events: readonly GroupEvent[]): Owners {
  const owners = [...before];
  for (const event of events) {
    if (event.type === "assigned") {
      for (const partition of event.partitions) owners[partition] = event.member;
    } else if (event.type === "revoked" || event.type === "lost") {
      for (const partition of event.partitions) {
        if (owners[partition] === event.member) owners[partition] = NO_OWNER;
      }
    }
  }
  return owners;
}

function movesWithin(
  phase: Phase,
  events: readonly GroupEvent[],
  before: Owners,
  after: Owners,
): PhaseMoves {
  const changes = events.filter(({ type }) =>
    type === "assigned" || type === "revoked" || type === "lost"
  );
  const returned: string[] = [];
  for (const change of changes) {
    if (change.type !== "revoked" && change.type !== "lost") continue;
    for (const partition of change.partitions) {
      if (after[partition] === change.member) {
        returned.push(`member ${change.member} releases partition ${partition} (${phase.name})`);
      }
    }
  }
  const isBetween = (at: number) => at > changes[0].at && at < changes.at(-1)!.at;
  const isRetained = (partition: number, member: number) =>
    before[partition] === member && after[partition] === member;
  const meanwhile = changes.length === 0
    ? []
    : events.filter((event) =>
      event.type === "record" && isBetween(event.at) && isRetained(event.partition, event.member)
    );
  const moved = before.filter((owner, i) =>
    owner !== NO_OWNER && after[i] !== NO_OWNER && after[i] !== owner
  );
  return { phase, moved: moved.length, returned, consumedMeanwhile: meanwhile.length };
}
