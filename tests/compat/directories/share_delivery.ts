/** Consumes a topic with a share group across restarts, and checks each delivery against a model. */
import { eventually } from "../../../lib/testing/wait.ts";
import { ShareFetch } from "../../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../../protocol/messages/79_share_acknowledge.ts";
import { someBatch } from "../differential/batches.ts";
import { ACCEPT, REJECT, RELEASE, topicsOf } from "../differential/share/share_session.ts";
import type { Target } from "../differential/target.ts";
import { fill } from "../differential/topics_setup.ts";
import { requireSame, requireTrue } from "../report.ts";

export const GROUP = "workers";
export const TOPIC = "jobs";
export const PARTITIONS = [0, 1];

/** The sizes of the batches that each round appends to each partition. */
const BATCHES = [7, 1, 9, 6];
/** Leaves the record acquired. */
const HOLD = -1;
/** The outcome of a record depends on its offset and the round, so the ranges shift. */
const OUTCOMES = [ACCEPT, ACCEPT, RELEASE, RELEASE, RELEASE, REJECT, HOLD, HOLD, RELEASE];

const format = (counts: Iterable<[offset: number, count: number]>) =>
  [...counts].sort(([a], [b]) => a - b).map(([offset, count]) => `${offset}#${count}`).join("\n");

export class ShareDelivery {
  /** For each partition, the next delivery count of every unfinished offset. */
  private readonly unfinished = PARTITIONS.map(() => new Map<number, number>());
  private endOffset = 0;

  /**
   * Appends records, acquires all unfinished ones, and acknowledges each in a separate request, which
   * results in both updates and snapshots. With `mayHold`, some stay acquired: a killed broker does
   * not count that attempt.
   */
  async run(target: Target, round: number, mayHold: boolean): Promise<string> {
    const topicId = await target.topicId(TOPIC);
    const from = this.endOffset;
    this.endOffset += BATCHES.reduce((sum, count) => sum + count);
    const session = new Session(target, topicId);
    let redelivered = 0;
    for (const [index, unfinished] of this.unfinished.entries()) {
      await fill(target, TOPIC, index, BATCHES.map((count) => someBatch(count)));
      redelivered += unfinished.size;
      for (let offset = from; offset < this.endOffset; offset++) unfinished.set(offset, 1);
      const acquired = await session.acquire(index, this.endOffset - 1);
      requireSame(format(acquired), format(unfinished), `deliveries in partition ${index}`);
      for (const [offset, count] of acquired) {
        const outcome = OUTCOMES[(offset + index + 2 * round) % OUTCOMES.length];
        if (outcome === HOLD && mayHold) continue;
        const type = outcome === HOLD ? RELEASE : outcome;
        await session.acknowledge(index, offset, type);
        if (type === RELEASE) unfinished.set(offset, count + 1);
        else unfinished.delete(offset);
      }
    }
    return `${redelivered} records redelivered`;
  }
}

class Session {
  private epoch = 0;

  constructor(private readonly target: Target, private readonly topicId: string) {}

  private next() {
    return { groupId: GROUP, memberId: "consumer", shareSessionEpoch: this.epoch++ };
  }

  /** Fetches only from one partition, until it has acquired `lastOffset`. */
  acquire(index: number, lastOffset: number): Promise<[offset: number, count: number][]> {
    const { target, topicId } = this;
    const others = [{ topicId, partitions: PARTITIONS.filter((each) => each !== index) }];
    const acquired: [number, number][] = [];
    return eventually(`offset ${lastOffset} is acquired`, async (observe) => {
      const response = await target.get(ShareFetch, 2, {
        ...this.next(),
        maxWaitMs: 500,
        maxRecords: 500,
        batchSize: 500,
        topics: topicsOf(topicId, index),
        forgottenTopicsData: this.epoch === 1 ? [] : others,
      });
      const partition = response.responses[0]?.partitions[0];
      observe(`errors ${response.errorCode} and ${partition?.errorCode}, ${acquired.join(" ")}`);
      for (const range of partition?.acquiredRecords ?? []) {
        for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
          acquired.push([offset, range.deliveryCount]);
        }
      }
      return acquired.some(([offset]) => offset === lastOffset) ? acquired : undefined;
    });
  }

  async acknowledge(index: number, offset: number, type: number): Promise<void> {
    const topics = topicsOf(this.topicId, index, [[offset, offset, type]]);
    const response = await this.target.get(ShareAcknowledge, 2, { ...this.next(), topics });
    requireTrue(
      response.responses[0]?.partitions[0].errorCode === 0,
      `failed to acknowledge offset ${offset}: ${JSON.stringify(response)}`,
    );
  }
}
