/** Regex subscriptions (KIP-848): decides when to resolve patterns and applies the results. */
import { elapsedSince } from "../modern/elapsed.ts";
import { compilePattern, PatternError } from "../../../lib/text/re2.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { TopicAccess } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { type ResolvedPattern, sameNames } from "../modern/subscriptions.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";
import { PatternResolution, type ResolvedPatterns } from "./pattern_resolution.ts";
import { epochRecord, patternRecord, patternTombstone } from "./records.ts";

/** The minimum time between two resolutions of a group's patterns. */
const REFRESH_INTERVAL_MIN_MS = 10_000;

/**
 * How a member's pattern changed. `resolved` means that the new pattern's topics are already known,
 * so the assignment can be updated immediately.
 */
export type PatternChange = "none" | "changed" | "resolved";

export class Patterns {
  /**
   * The offset of the last metadata image that added topics or changed ACLs, or else of the first
   * image.
   */
  lastChangeOffset = -1;
  private readonly resolution: PatternResolution;
  private readonly subscribers = new SubscriberAccess();
  /** The permissions that are known to cover all topics of a resolved pattern. */
  private readonly verified = new WeakMap<ResolvedPattern, WeakSet<TopicAccess>>();
  /** The groups with a pattern that was restricted, or last resolved without knowing any of its subscribers. */
  private readonly incomplete = new WeakSet<ConsumerGroup>();

  constructor(private readonly env: GroupEnvironment, private readonly hasher: MetadataHasher) {
    this.resolution = new PatternResolution(
      env.context,
      (groupId, resolved) => this.applyResolved(groupId, resolved),
    );
  }

  /**
   * Handles a change to a member's pattern, and starts resolving the group's patterns if needed.
   * Throws INVALID_REGULAR_EXPRESSION.
   */
  update(
    group: ConsumerGroup,
    before: ConsumerMember,
    after: ConsumerMember,
    records: GroupRecord[],
    access?: TopicAccess,
  ): PatternChange {
    const { change, isNew } = this.changeOf(group, before, after, records);
    if (access !== undefined) this.subscribers.record(group, after, access);
    if (isNew || group.subscriptions.patternCount > 0) {
      this.resolve(group, before, after, isNew, access !== undefined);
    }
    return change;
  }

  /**
   * Removes the topics that the sender of a heartbeat may not describe from its pattern. This runs before the
   * heartbeat, because the pattern may have been resolved for other members, or before an ACL changed.
   */
  restrict(
    { groupId, memberId, subscribedTopicRegex }: ConsumerGroupHeartbeatRequest,
    access: TopicAccess,
  ): CoordinatorResult<GroupRecord> {
    const unchanged = { records: [], response: undefined };
    const group = this.env.groups.find(groupId);
    if (!(group instanceof ConsumerGroup)) return unchanged;
    const pattern = subscribedTopicRegex ?? group.members.get(memberId)?.subscribedTopicRegex ?? "";
    const resolved = group.subscriptions.resolvedPatterns.get(pattern);
    if (resolved === undefined || this.verified.get(resolved)?.has(access)) return unchanged;
    const topics = new Set(resolved.topics.values().filter((topic) => access.mayDescribe(topic)));
    if (topics.size < resolved.topics.size) {
      // The heartbeat may still be rejected, so schedule a refresh that lifts the restriction.
      this.incomplete.add(group);
      return this.applyResolved(groupId, new Map([[pattern, { ...resolved, topics }]]));
    }
    this.verified.set(resolved, (this.verified.get(resolved) ?? new WeakSet()).add(access));
    return unchanged;
  }

  private changeOf(
    group: ConsumerGroup,
    { subscribedTopicRegex: before }: ConsumerMember,
    { subscribedTopicRegex: after }: ConsumerMember,
    records: GroupRecord[],
  ): { change: PatternChange; isNew: boolean } {
    if (before === after) return { change: "none", isNew: false };
    const { subscriptions } = group;
    if (before !== "" && subscriptions.subscriberCount(before) === 1) {
      records.push(patternTombstone(group.groupId, before));
    }
    if (after === "") return { change: "resolved", isNew: false };
    if (subscriptions.subscriberCount(after) === 0) {
      requireValid(after);
      return { change: "changed", isNew: true };
    }
    const isResolved = subscriptions.resolvedPatterns.has(after);
    return { change: isResolved ? "resolved" : "changed", isNew: false };
  }

  private resolve(
    group: ConsumerGroup,
    before: ConsumerMember,
    after: ConsumerMember,
    isNew: boolean,
    needsAuthorization: boolean,
  ): void {
    if (this.resolution.isInProgress(group.groupId)) return;
    const [last] = group.subscriptions.resolvedPatterns.values();
    const elapsedMs = elapsedSince(last?.timestamp ?? -Infinity, this.env.context.now());
    if (elapsedMs <= REFRESH_INTERVAL_MIN_MS) return;
    const patterns = patternsAfter(group, before, after);
    const isDue = isNew || patterns.size !== group.subscriptions.resolvedPatterns.size ||
      (last?.version ?? 0) < this.lastChangeOffset || this.incomplete.has(group) ||
      elapsedMs > this.env.settings.regexRefreshIntervalMs;
    if (!isDue || patterns.size === 0) return;
    const accesses = this.subscribers.byPattern(group, after);
    if (needsAuthorization && !patterns.isSubsetOf(accesses)) this.incomplete.add(group);
    else this.incomplete.delete(group);
    this.resolution.start(group.groupId, [...patterns], (pattern, topic) => {
      const subscribers = accesses.get(pattern);
      if (subscribers !== undefined) {
        return subscribers.values().every((each) => each.mayDescribe(topic));
      }
      // A pattern gains no topics until the permissions of a subscriber are known.
      return !needsAuthorization ||
        group.subscriptions.resolvedPatterns.get(pattern)?.topics.has(topic) === true;
    });
  }

  /**
   * Builds the records for resolved patterns, and bumps the group epoch if their topics changed.
   */
  private applyResolved(
    groupId: string,
    resolved: ResolvedPatterns,
  ): CoordinatorResult<GroupRecord> {
    const group = this.env.groups.find(groupId);
    if (!(group instanceof ConsumerGroup)) return { records: [], response: undefined };
    const records: GroupRecord[] = [];
    const subscriptions = group.subscriptions.copy();
    let changed = false;
    for (const [pattern, after] of resolved) {
      if (subscriptions.subscriberCount(pattern) === 0) continue;
      const before = subscriptions.resolvedPatterns.get(pattern)?.topics ?? new Set();
      changed ||= !sameNames(before, after.topics);
      subscriptions.setResolved(pattern, after);
      records.push(patternRecord(groupId, pattern, after));
    }
    const metadataHash = this.hasher.hash(subscriptions.topicNames);
    if (changed || metadataHash !== group.metadataHash) {
      const epoch = group.groupEpoch + 1;
      records.push(epochRecord(groupId, epoch, metadataHash));
      group.markMetadataRefreshed(this.env.context.now(), epoch);
    }
    return { records, response: undefined };
  }
}

/** Returns the group's patterns after `before` is replaced by `after`. */
function patternsAfter(
  { subscriptions }: ConsumerGroup,
  { subscribedTopicRegex: before }: ConsumerMember,
  { subscribedTopicRegex: after }: ConsumerMember,
): Set<string> {
  const patterns = new Set(subscriptions.patternNames);
  if (before !== after && subscriptions.subscriberCount(before) === 1) patterns.delete(before);
  if (after !== "") patterns.add(after);
  return patterns;
}

function requireValid(pattern: string): void {
  try {
    compilePattern(pattern);
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    throw new KafkaError(
      "INVALID_REGULAR_EXPRESSION",
      `SubscribedTopicRegex \`${pattern}\` is not a valid regular expression: ${error.message}.`,
    );
  }
}

/**
 * The permissions of the members that subscribe to patterns. A pattern has one set of topics per group,
 * so it resolves to the topics that all of its subscribers may describe. The log does not record
 * principals. After a failover, each member's next heartbeat provides them again.
 */
class SubscriberAccess {
  /** By member ID. */
  private readonly byGroup = new WeakMap<ConsumerGroup, Map<string, TopicAccess>>();

  /** Stores the permissions of a member that has sent a heartbeat. */
  record(group: ConsumerGroup, member: ConsumerMember, access: TopicAccess): void {
    if (member.subscribedTopicRegex === "") return;
    let byMember = this.byGroup.get(group);
    if (byMember === undefined) this.byGroup.set(group, byMember = new Map());
    // This bounds the entries of former members at a constant amortized cost.
    if (byMember.size > 2 * group.memberCount) {
      for (const id of byMember.keys()) if (!group.hasMember(id)) byMember.delete(id);
    }
    byMember.set(member.memberId, access);
  }

  /** The distinct permissions of the known subscribers of each pattern, with `updated` replacing its member. */
  byPattern(group: ConsumerGroup, updated: ConsumerMember): Map<string, Set<TopicAccess>> {
    const result = new Map<string, Set<TopicAccess>>();
    for (const [memberId, access] of this.byGroup.get(group) ?? []) {
      const member = memberId === updated.memberId ? updated : group.members.get(memberId);
      if (member === undefined) continue;
      const pattern = member.subscribedTopicRegex;
      result.set(pattern, (result.get(pattern) ?? new Set<TopicAccess>()).add(access));
    }
    return result;
  }
}
