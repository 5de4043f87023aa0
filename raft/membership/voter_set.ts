/** Changes of who votes, one voter at a time (KIP-853): any two majorities, before and after, have one in common. */
import type { VotersRecord } from "../../protocol/control_records/voters.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { isSameReplica, type ReplicaKey } from "../consensus/messages.ts";
import type { Endpoint } from "../transport/member_addresses.ts";

export type VoterEntry = VotersRecord["voters"][number];

/** A member as it describes itself. */
export interface MemberDescription {
  readonly replica: ReplicaKey;
  readonly endpoints: readonly Endpoint[];
}

/** The levels of kraft.version that Takhin knows. */
export const KRAFT_VERSIONS = { minSupportedVersion: 0, maxSupportedVersion: 1 } as const;

export function keyOf({ voterId, voterDirectoryId }: VoterEntry): ReplicaKey {
  return { id: voterId, directoryId: voterDirectoryId };
}

export function voterEntry({ replica, endpoints }: MemberDescription): VoterEntry {
  return {
    voterId: replica.id,
    voterDirectoryId: replica.directoryId,
    endpoints: endpoints.map(({ name, host, port }) => ({ name, host, port })),
    kRaftVersionFeature: { ...KRAFT_VERSIONS },
  };
}

const textOf = ({ id, directoryId }: ReplicaKey) => `${id} with directory ${directoryId}`;

/** Throws DUPLICATE_VOTER, also where the voter of that id has another disk. */
export function withVoter(voters: readonly VoterEntry[], added: VoterEntry): VoterEntry[] {
  const known = voters.find(({ voterId }) => voterId === added.voterId);
  if (known === undefined) return [...voters, added];
  throw new KafkaError("DUPLICATE_VOTER", `${textOf(keyOf(known))} is a voter already`);
}

/** Throws VOTER_NOT_FOUND, and INVALID_REQUEST for the last one. */
export function withoutVoter(voters: readonly VoterEntry[], removed: ReplicaKey): VoterEntry[] {
  const rest = voters.filter((voter) => !isSameReplica(keyOf(voter), removed));
  if (rest.length === voters.length) throw notFound(removed);
  if (rest.length > 0) return rest;
  throw new KafkaError("INVALID_REQUEST", "The only voter cannot be removed");
}

/** Throws VOTER_NOT_FOUND. */
export function withUpdated(voters: readonly VoterEntry[], updated: VoterEntry): VoterEntry[] {
  const isOld = (voter: VoterEntry) => isSameReplica(keyOf(voter), keyOf(updated));
  if (!voters.some(isOld)) throw notFound(keyOf(updated));
  return voters.map((voter) => isOld(voter) ? updated : voter);
}

function notFound(replica: ReplicaKey): KafkaError {
  return new KafkaError("VOTER_NOT_FOUND", `${textOf(replica)} is no voter`);
}
