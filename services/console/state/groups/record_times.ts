/**
 * When records were written that groups have not consumed yet: their batches have the time, so that nobody has
 * to watch groups to know how far behind they are.
 */
import type { TopicImage } from "../../../host.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { Fetch } from "../../../../protocol/messages/01_fetch.ts";
import { batchesOf } from "../../../../protocol/records/read.ts";
import type { Nodes } from "../nodes.ts";

/** Of how many positions the times are kept: what is at an offset stays the same. */
const KEPT_MAX = 50_000;

/** How many positions are looked up for one list; of those beyond no time is told. */
const LOOKED_UP_MAX = 20_000;

/** Positions of one request. */
const AT_ONCE = 50;

/** Most batches are smaller; larger ones are asked for one by one. */
const BATCH_BYTES = 4 * 1024;

export interface Position {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly offset: number;
}

function keyOf({ topic, partition, offset }: Position): string {
  return `${topic.id}/${partition}/${offset}`;
}

interface Kept {
  /** Milliseconds since 1970; null where the producer gave none. */
  readonly time: number | null;
  /** What the batch takes. */
  readonly bytes: number;
}

export class RecordTimes {
  private readonly kept = new Map<string, Kept>();

  constructor(private readonly nodes: Nodes) {}

  /** Finds out what is not known yet; then `at` tells it. */
  async find(positions: Iterable<Position>): Promise<void> {
    const unknown = new Map<string, Position>();
    for (const position of positions) {
      const key = keyOf(position);
      if (this.kept.has(key) || unknown.has(key)) continue;
      if (unknown.size === LOOKED_UP_MAX) break;
      unknown.set(key, position);
    }
    if (unknown.size === 0) return;
    for (const key of this.kept.keys()) {
      if (this.kept.size + unknown.size <= KEPT_MAX) break;
      this.kept.delete(key);
    }
    // A request may name each partition once.
    const rounds: Map<string, Position>[] = [];
    for (const position of unknown.values()) {
      const place = `${position.topic.id}/${position.partition}`;
      const round = rounds.find((each) => !each.has(place)) ?? rounds[rounds.push(new Map()) - 1];
      round.set(place, position);
    }
    for (const round of rounds) {
      const large = await this.fetch([...round.values()], AT_ONCE, BATCH_BYTES);
      await this.fetch(large, 1, 1);
    }
  }

  /** Milliseconds since 1970; null where nothing is there, its producer gave no time, or it is not known. */
  at(position: Position): number | null {
    return this.kept.get(keyOf(position))?.time ?? null;
  }

  /** The size of the batch that the record is in; null where it is not known. */
  bytesAt(position: Position): number | null {
    return this.kept.get(keyOf(position))?.bytes ?? null;
  }

  /** Returns those of which nothing came. */
  private async fetch(
    positions: readonly Position[],
    size: number,
    bytesMax: number,
  ): Promise<Position[]> {
    const byNode = Map.groupBy(
      positions,
      ({ topic, partition }) => topic.partitions[partition]?.leader ?? -1,
    );
    return await this.nodes.ask(byNode, size, async (node, piece) => {
      const byTopic = Map.groupBy(piece, ({ topic }) => topic);
      const answer = await this.nodes.client.askNode(node, Fetch, {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: size * bytesMax,
        topics: Array.from(byTopic, ([{ name: topic, id: topicId }, own]) => ({
          topic,
          topicId,
          partitions: own.map(({ partition, offset: fetchOffset }) => ({
            partition,
            fetchOffset,
            partitionMaxBytes: bytesMax,
          })),
        })),
      });
      const records = new Map<string, Uint8Array>();
      for (const { topic, topicId, partitions } of answer.responses) {
        for (const { partitionIndex, errorCode, records: bytes } of partitions) {
          if (errorCode !== ErrorCode.NONE || bytes === null) continue;
          records.set(`${topicId}${topic}/${partitionIndex}`, bytes);
        }
      }
      return piece.filter((position) => {
        const { topic, partition } = position;
        const bytes = records.get(`${topic.id}/${partition}`) ??
          records.get(`${topic.name}/${partition}`);
        const [batch] = batchesOf(bytes ?? new Uint8Array(0));
        if (batch === undefined) return true;
        const time = batch.isLogAppendTime ? batch.maxTimestamp : batch.baseTimestamp;
        this.kept.set(keyOf(position), { time: time < 0 ? null : time, bytes: batch.size });
        return false;
      });
    });
  }
}
