/** Maps member subscriptions to topic IDs. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { ConsumerMember } from "./member.ts";
import type { ResolvedPattern } from "../modern/subscriptions.ts";

/** Looks up IDs in one metadata image, caching the result for each pattern. */
export class TopicIds {
  private readonly idsByPattern = new Map<string, ReadonlySet<string>>();

  constructor(
    private readonly image: MetadataImage,
    private readonly resolved: ReadonlyMap<string, ResolvedPattern>,
  ) {}

  /** Returns the IDs of a member's topics that exist. An unresolved pattern contributes none. */
  of(member: ConsumerMember): ReadonlySet<string> {
    const { subscribedTopicNames: names, subscribedTopicRegex: pattern } = member;
    if (pattern === "") return this.resolveNames(names);
    const matched = this.matched(pattern);
    if (names.size === 0) return matched;
    return new Set([...this.resolveNames(names), ...matched]);
  }

  private matched(pattern: string): ReadonlySet<string> {
    let ids = this.idsByPattern.get(pattern);
    if (ids === undefined) {
      ids = this.resolveNames(this.resolved.get(pattern)?.topics ?? []);
      this.idsByPattern.set(pattern, ids);
    }
    return ids;
  }

  private resolveNames(names: Iterable<string>): ReadonlySet<string> {
    const ids = new Set<string>();
    for (const name of names) {
      const topic = this.image.topicsByName.get(name);
      if (topic !== undefined) ids.add(topic.id);
    }
    return ids;
  }
}
