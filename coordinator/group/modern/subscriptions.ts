/** Reference counts of a group's subscribed topics and patterns. */

/** The subscription of one member. */
export interface Subscriber {
  readonly subscribedTopicNames: ReadonlySet<string>;
  /** Absent or empty if the member has no pattern subscription. */
  readonly subscribedTopicRegex?: string;
}

/** Homogeneous if all members subscribe to the same topics. */
export type SubscriptionType = "homogeneous" | "heterogeneous";

/** The result of a pattern's last resolution. */
export interface ResolvedPattern {
  readonly topics: ReadonlySet<string>;
  /** The offset of the metadata image that the pattern was resolved against. */
  readonly version: number;
  /** The time of the resolution (Unix time in milliseconds). */
  readonly timestamp: number;
}

interface TopicCount {
  /** The number of members that subscribe to the topic by name. */
  readonly byName: number;
  /** The number of patterns that match the topic. */
  readonly byPattern: number;
}

const NO_COUNT: TopicCount = { byName: 0, byPattern: 0 };

/**
 * Counts the members and patterns that subscribe to each topic, and the members of each pattern.
 */
export class Subscriptions {
  constructor(
    private readonly topics: Map<string, TopicCount> = new Map(),
    private readonly patterns: Map<string, number> = new Map(),
    private readonly resolved: Map<string, ResolvedPattern> = new Map(),
  ) {}

  copy(): Subscriptions {
    return new Subscriptions(
      new Map(this.topics),
      new Map(this.patterns),
      new Map(this.resolved),
    );
  }

  get topicNames(): IterableIterator<string> {
    return this.topics.keys();
  }

  hasTopic(name: string): boolean {
    return this.topics.has(name);
  }

  /** Whether the group subscribes to any of these topics. */
  hasAnyTopic(names: ReadonlySet<string>): boolean {
    if (names.size <= this.topics.size) {
      for (const name of names) if (this.topics.has(name)) return true;
    } else {
      for (const name of this.topics.keys()) if (names.has(name)) return true;
    }
    return false;
  }

  get patternNames(): IterableIterator<string> {
    return this.patterns.keys();
  }

  get patternCount(): number {
    return this.patterns.size;
  }

  /** Returns the number of members that subscribe to a pattern. */
  subscriberCount(pattern: string): number {
    return this.patterns.get(pattern) ?? 0;
  }

  get resolvedPatterns(): ReadonlyMap<string, ResolvedPattern> {
    return this.resolved;
  }

  /**
   * Updates the counts for a member that changed, joined (`before` is null) or left (`after` is
   * null).
   */
  replace(before: Subscriber | null, after: Subscriber | null): void {
    const same = before?.subscribedTopicNames === after?.subscribedTopicNames &&
      before?.subscribedTopicRegex === after?.subscribedTopicRegex;
    if (same) return;
    if (before !== null) this.count(before, -1);
    if (after !== null) this.count(after, 1);
  }

  private count(member: Subscriber, delta: number): void {
    for (const name of member.subscribedTopicNames) this.countTopic(name, delta, 0);
    const pattern = member.subscribedTopicRegex ?? "";
    if (pattern === "") return;
    const members = this.subscriberCount(pattern) + delta;
    if (members > 0) this.patterns.set(pattern, members);
    else this.patterns.delete(pattern);
  }

  private countTopic(name: string, byName: number, byPattern: number): void {
    const count = this.topics.get(name) ?? NO_COUNT;
    const next = { byName: count.byName + byName, byPattern: count.byPattern + byPattern };
    if (next.byName > 0 || next.byPattern > 0) this.topics.set(name, next);
    else this.topics.delete(name);
  }

  /** Sets a pattern's resolution, or deletes it if `resolved` is null. */
  setResolved(pattern: string, resolved: ResolvedPattern | null): void {
    const before = this.resolved.get(pattern);
    if (before !== undefined) {
      this.resolved.delete(pattern);
      for (const name of before.topics) this.countTopic(name, 0, -1);
    }
    if (resolved === null) return;
    this.resolved.set(pattern, resolved);
    for (const name of resolved.topics) this.countTopic(name, 0, 1);
  }

  /** Returns the subscription type of a group with `memberCount` members. */
  type(memberCount: number): SubscriptionType {
    const [members] = this.patterns.values();
    if (members === undefined) {
      return this.every(({ byName }) => byName === memberCount);
    }
    if (members !== memberCount) return "heterogeneous";
    return this.every(({ byName, byPattern }) => byPattern === 1 && byName === 0);
  }

  private every(test: (count: TopicCount) => boolean): SubscriptionType {
    for (const count of this.topics.values()) if (!test(count)) return "heterogeneous";
    return "homogeneous";
  }
}

export function sameNames(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const name of a) if (!b.has(name)) return false;
  return true;
}
