/** Tracks how far a sink task has processed and committed each of its partitions. */
import {
  type CommittedOffset,
  type OffsetAndMetadata,
  partitionName,
} from "../../client/admin/group_offsets.ts";
import type { FetchedPartition } from "../../client/consumer/fetcher.ts";
import { RetriableError } from "../data/errors.ts";
import type { SinkPartition, SinkPosition } from "../plugins/plugin.ts";

const NO_OFFSET = -1;

interface PartitionState extends SinkPartition {
  committed: SinkPosition;
  /** The offset after the last record that was passed to the sink, filtered or skipped. */
  processed: number;
  lag: number | null;
  topicId: string | null;
}

const nameOf = ({ topic, partition }: SinkPartition) => partitionName(topic, partition);

export class SinkOffsets {
  private readonly states = new Map<string, PartitionState>();

  get partitions(): SinkPartition[] {
    return Array.from(this.states.values(), ({ topic, partition }) => ({ topic, partition }));
  }

  /** The number of records that remain to be read, or null until every partition has been fetched. */
  get lag(): number | null {
    let total = 0;
    for (const { lag } of this.states.values()) {
      if (lag === null) return null;
      total += lag;
    }
    return total;
  }

  has(partition: SinkPartition): boolean {
    return this.states.has(nameOf(partition));
  }

  /** Returns the committed position. */
  add(added: SinkPartition, offsets: ReadonlyMap<string, CommittedOffset>): SinkPosition {
    const { topic, partition } = added;
    const { offset = NO_OFFSET, metadata = "" } = offsets.get(nameOf(added)) ?? {};
    const committed = { topic, partition, offset, ...metadata !== "" && { metadata } };
    const state = { topic, partition, committed, processed: NO_OFFSET, lag: null, topicId: null };
    this.states.set(nameOf(added), state);
    return committed;
  }

  remove(partition: SinkPartition): void {
    this.states.delete(nameOf(partition));
  }

  topicId(partition: SinkPartition): string {
    const topicId = this.states.get(nameOf(partition))?.topicId ?? null;
    if (topicId === null) throw new Error(`${nameOf(partition)} has not been fetched by this task`);
    return topicId;
  }

  /** Throws if the topic was recreated, because the position then belongs to another log. */
  checkTopicId(fetched: FetchedPartition): void {
    const state = this.states.get(nameOf(fetched))!;
    if ((state.topicId ??= fetched.topicId) === fetched.topicId) return;
    throw new RetriableError(`topic ${fetched.topic} was deleted and created again`);
  }

  setProcessed(partition: SinkPartition, offset: number): void {
    this.states.get(nameOf(partition))!.processed = offset;
  }

  setLag(partition: SinkPartition, lag: number): void {
    this.states.get(nameOf(partition))!.lag = Math.max(0, lag);
  }

  setCommitted(position: SinkPosition): void {
    const state = this.states.get(nameOf(position));
    if (state === undefined) return;
    state.committed = position;
    // A sink may commit during a `put` that then fails, and a later commit must not undo that.
    state.processed = Math.max(state.processed, position.offset);
  }

  /** The ID keeps the position of a deleted topic from being committed for a new topic of the same name. */
  withTopicId(position: SinkPosition): OffsetAndMetadata {
    return { ...position, topicId: this.states.get(nameOf(position))?.topicId ?? undefined };
  }

  /**
   * Returns the positions that need a commit, given each partition's first record that is not durable. A
   * position without metadata does not replace the metadata of the same offset.
   */
  toCommit(notDurable: readonly SinkPosition[]): SinkPosition[] {
    const limits = new Map(notDurable.map((position) => [nameOf(position), position]));
    return Array.from(this.states).flatMap(([name, { topic, partition, committed, processed }]) => {
      const limit = limits.get(name);
      const end = processed === NO_OFFSET ? committed.offset : processed;
      const position = limit !== undefined && limit.offset <= end
        ? limit
        : { topic, partition, offset: end };
      const isUnchanged = position.offset === committed.offset &&
        (position.metadata === undefined || position.metadata === (committed.metadata ?? ""));
      return position.offset < 0 || isUnchanged ? [] : [position];
    });
  }
}
