/**
 * Resolves subscription patterns against the cluster's topics. This runs after the heartbeat that
 * triggers it, in chunks, so that many topics or slow patterns do not block other requests.
 */
import { CONNECT_TOPICS } from "../../../config/internal_topics.ts";
import { compilePattern, type Pattern, PatternError } from "../../../lib/text/re2.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorResult, ShardContext } from "../../runtime/shard.ts";
import type { ResolvedPattern } from "../modern/subscriptions.ts";

/** Limits of one chunk of work: topic names tested and elapsed time. */
const CHUNK_TESTS_MAX = 5000;
const CHUNK_MS_MAX = 5;

/** The results of a resolution, keyed by pattern. */
export type ResolvedPatterns = ReadonlyMap<string, ResolvedPattern>;

/** Whether a topic may be included in a pattern's result. */
export type TopicFilter = (pattern: string, topic: string) => boolean;

/** The timer key of a group's pattern resolution. */
export function patternTimerKey(groupId: string): string {
  return `consumer-patterns ${groupId}`;
}

export class PatternResolution {
  constructor(
    private readonly context: ShardContext<GroupRecord>,
    /** Applies the results to the group. */
    private readonly onResolved: (
      groupId: string,
      resolved: ResolvedPatterns,
    ) => CoordinatorResult<GroupRecord>,
  ) {}

  isInProgress(groupId: string): boolean {
    return this.context.timers.has(patternTimerKey(groupId));
  }

  /** Starts resolving patterns. All results are applied at the end, in a single command. */
  start(groupId: string, patterns: readonly string[], isAllowed: TopicFilter): void {
    this.continueLater(groupId, this.match(groupId, patterns, isAllowed));
  }

  private continueLater(groupId: string, work: Iterator<void, ResolvedPatterns>): void {
    const key = patternTimerKey(groupId);
    this.context.timers.schedule(key, 0, () => this.runChunk(groupId, work));
  }

  private runChunk(
    groupId: string,
    work: Iterator<void, ResolvedPatterns>,
  ): CoordinatorResult<GroupRecord> {
    const endMs = this.context.monotonic() + CHUNK_MS_MAX;
    let tests = 0;
    do {
      const step = work.next();
      if (step.done) return this.onResolved(groupId, step.value);
    } while (++tests < CHUNK_TESTS_MAX && this.context.monotonic() < endMs);
    this.continueLater(groupId, work);
    return { records: [], response: undefined };
  }

  /** Yields after compiling each pattern and after testing each topic name. */
  private *match(
    groupId: string,
    patterns: readonly string[],
    isAllowed: TopicFilter,
  ): Generator<void, ResolvedPatterns> {
    const image = this.context.image();
    const timestamp = this.context.now();
    const resolved = new Map<string, ResolvedPattern>();
    for (const source of patterns) {
      const pattern = this.compile(groupId, source);
      yield;
      const topics = new Set<string>();
      for (const name of pattern === null ? [] : image.topicsByName.keys()) {
        // Consumers cannot read Connect's topics, and would fail if they were assigned one.
        const isReadable = !CONNECT_TOPICS.includes(name) && isAllowed(source, name);
        if (isReadable && pattern!.matches(name)) topics.add(name);
        yield;
      }
      resolved.set(source, { topics, version: image.offset, timestamp });
    }
    return resolved;
  }

  /**
   * Heartbeats validate patterns, so this can fail only for a pattern in a log written by another
   * broker implementation.
   */
  private compile(groupId: string, source: string): Pattern | null {
    try {
      return compilePattern(source);
    } catch (error) {
      if (!(error instanceof PatternError)) throw error;
      const { message } = error;
      this.context.logger.error("failed to compile subscription pattern; it will match no topics", {
        groupId,
        source,
        message,
      });
      return null;
    }
  }
}
