/** Tracks the protocols that members support and selects the group's protocol. */
import { javaHash } from "../../../lib/crypto/java_hash.ts";
import type { ClassicMember, MemberProtocol } from "./classic_member.ts";

/** A protocol that a member lists twice counts once. */
function names(protocols: readonly MemberProtocol[]): Set<string> {
  return new Set(protocols.map(({ name }) => name));
}

/** Counts the members that support each protocol. */
export class ProtocolSupport {
  private readonly counts = new Map<string, number>();

  add(protocols: readonly MemberProtocol[]): void {
    for (const name of names(protocols)) this.counts.set(name, this.count(name) + 1);
  }

  remove(protocols: readonly MemberProtocol[]): void {
    for (const name of names(protocols)) {
      const remaining = this.count(name) - 1;
      if (remaining > 0) this.counts.set(name, remaining);
      else this.counts.delete(name);
    }
  }

  count(name: string): number {
    return this.counts.get(name) ?? 0;
  }
}

const BUCKETS_MIN = 16;

/**
 * Returns the bucket of `key` in a Java `HashMap` with `size` keys. Kafka iterates over such a map
 * and picks the first protocol with the most votes, so bucket order breaks ties, for example
 * between `range` and `roundrobin`.
 */
function javaBucket(key: string, size: number): number {
  let buckets = BUCKETS_MIN;
  while (size > buckets * 0.75) buckets *= 2;
  const hash = javaHash(key);
  return (hash ^ (hash >>> 16)) & (buckets - 1);
}

/**
 * Returns the protocol that most members prefer among those that all support. Throws if there is no
 * common protocol, which JoinGroup validation prevents.
 */
export function chooseProtocol(
  members: Iterable<ClassicMember>,
  isCommon: (protocolName: string) => boolean,
): string {
  const votes = new Map<string, number>();
  for (const member of members) {
    const vote = member.protocols.find(({ name }) => isCommon(name));
    if (vote === undefined) {
      throw new Error(`Member ${member.memberId} supports no protocol that all members support`);
    }
    votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1);
  }
  const bucket = (name: string) => javaBucket(name, votes.size);
  const [chosen] = [...votes].sort(([a, votesOfA], [b, votesOfB]) =>
    votesOfB - votesOfA || bucket(a) - bucket(b)
  );
  if (chosen === undefined) throw new Error("Cannot select a protocol for a group without members");
  return chosen[0];
}
