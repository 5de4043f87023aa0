/** A consumer that lives on the node between requests, for clients that cannot keep one themselves. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { type Assigned, Consumer, type Polled } from "../../../client/consumer/consumer.ts";
import { originTopics } from "../../../client/dead_letters.ts";
import { type NotedOffset, partitionName } from "../../../client/admin/group_offsets.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { type Caller, includes, ReadDeniedError, type ServiceHost } from "../../host.ts";
import { appliesToTopic, type Mask, masksForRole } from "../../../config/mask_fields.ts";
import { OneAtATime } from "../../../lib/async/serial_queue.ts";
import type { Format } from "./media_types.ts";

/** How often what was read is committed, where the client leaves that to the proxy, in milliseconds. */
const AUTO_COMMIT_MS = 5_000;

/** One answer has so many bytes of keys and values at most. */
const ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/**
 * No answer waits longer for records, in milliseconds, whatever its client wants. One that has hung up is not noticed
 * before, and an instance that nobody asks for goes after five minutes.
 */
const WAIT_MS_MAX = 4 * 60 * 1000;

/** Whoever else wants something of an instance waits no longer for one that reads, in milliseconds. */
const POLL_MS_MAX = 250;

/** So many records are converted before others have their turn. */
const CONVERTED_AT_ONCE = 500;

export interface InstanceSettings {
  readonly format: Format;
  /** Where to begin where nothing is committed; null where that is an error. */
  readonly initial: () => StartPosition | null;
  readonly commitsItself: boolean;
  /** An answer leaves once it has more bytes than that; undefined for not before its time is over. */
  readonly bytesMin: number | undefined;
  /** How long an answer may wait for records, in milliseconds. */
  readonly waitMsMax: number;
}

export interface InstanceOptions {
  readonly surface: ServiceHost;
  readonly asker: Caller;
  readonly groupId: string;
  readonly settings: InstanceSettings;
}

/** Makes JSON of a record; throws where it is none. */
export type Convert<T> = (polled: Polled) => T | Promise<T>;

export interface ReadOptions {
  readonly waitMs: number | undefined;
  readonly bytesMax: number | undefined;
}

/** A record, and what an answer will have of it. */
interface Taken<T> {
  readonly polled: Polled;
  readonly converted: T;
}

function bytesOf({ record: { key, value } }: Polled): number {
  return (key?.length ?? 0) + (value?.length ?? 0);
}

export class ConsumerInstance implements AsyncDisposable {
  readonly member: Consumer;
  private readonly client: ClusterClient;
  private readonly masks: readonly Mask[];
  private readonly turns = new OneAtATime();
  /** What was fetched, but is not read yet; the next one is last. */
  private buffer: Polled[] = [];
  private committedMs: number;
  /** Stands for the request for records that came last; null once the instance ends. */
  private newest: object | null = null;
  /** Whether the buffer has what an earlier request left: it is answered at once, or would be left again and again. */
  private hasLeft = false;
  /** How often a client has said that it goes on elsewhere. */
  private jumps = 0;
  /** When somebody asked for the instance last, on the monotonic clock. */
  usedMs: number;

  constructor(private readonly options: InstanceOptions) {
    const { surface, asker, groupId, settings: { initial } } = options;
    this.client = surface.clientOf(asker);
    this.masks = masksForRole(surface.config, asker.role);
    this.member = new Consumer({
      cluster: this.client,
      groupId,
      clock: surface.clock,
      initial,
      onRevoked: (kept) => this.giveUp(kept),
    });
    this.usedMs = this.committedMs = surface.clock.monotonic();
  }

  get asker(): Caller {
    return this.options.asker;
  }

  get settings(): InstanceSettings {
    return this.options.settings;
  }

  /** Partitions go to others: what was read of them is committed, what was not is theirs. */
  private async giveUp(kept: Assigned): Promise<void> {
    await this.commitItself();
    this.buffer = this.buffer.filter(({ topic, partition }) =>
      kept.get(topic)?.includes(partition)
    );
  }

  /** Where to go on in each partition: after what was read. */
  private readOffsets(): NotedOffset[] {
    const unread = new Map(
      this.buffer.map(({ topic, partition, record }) => [
        partitionName(topic, partition),
        record.offset,
      ]),
    );
    return this.member.fetchedTo.map(({ topic, partition, offset }) => ({
      topic,
      partition,
      offset: unread.get(partitionName(topic, partition)) ?? offset,
    }));
  }

  private async commitRead(): Promise<void> {
    this.committedMs = this.options.surface.clock.monotonic();
    await this.member.commit(this.readOffsets());
  }

  /** A commit that nobody has asked for: if it fails, the next one may do. Whoever may only read has none. */
  private async commitItself(): Promise<void> {
    const { surface: { logger }, groupId, asker } = this.options;
    if (!this.settings.commitsItself || !includes(asker.role, "write")) return;
    await this.commitRead().catch((error) => {
      logger.warn("a consumer of the REST proxy could not commit", {
        group: groupId,
        reason: error instanceof Error ? error.message : String(error),
      });
    });
  }

  /** Commits certain offsets, or else all that was read. */
  commit(offsets?: readonly NotedOffset[]): Promise<void> {
    return this.turns.run(() =>
      offsets === undefined ? this.commitRead() : this.member.commit(offsets)
    );
  }

  /** Goes on elsewhere in partitions that the instance has. */
  seek(to: readonly (readonly [topic: string, partition: number, StartPosition])[]): Promise<void> {
    return this.turns.run(async () => {
      this.jumps++;
      for (const [topic, partition, position] of to) {
        await this.member.seek(topic, partition, position);
        this.buffer = this.buffer.filter((polled) =>
          polled.topic !== topic || polled.partition !== partition
        );
      }
    });
  }

  unsubscribe(): Promise<void> {
    return this.turns.run(async () => {
      this.jumps++;
      await this.member.unsubscribe();
      this.buffer = [];
    });
  }

  /** Forgets what was fetched, but not where to go on: it can be fetched again. */
  rest(): Promise<void> {
    if (this.buffer.length === 0) return Promise.resolve();
    return this.turns.run(async () => {
      const offsets = this.readOffsets();
      this.buffer = [];
      // All at once: no partition may change hands in between.
      await Promise.all(
        offsets.map(({ topic, partition, offset }) =>
          this.member.seek(topic, partition, { offset })
        ),
      );
    });
  }

  /**
   * The next records, until there are enough, the time is over, or one more would be too much: then there may be
   * none. Where another request for records comes meanwhile, this one ends, and leaves to it what it has: its client
   * may have given it up. A record that cannot be converted fails the answer of which it would be the first.
   */
  async read<T>(convert: Convert<T>, { waitMs, bytesMax }: ReadOptions): Promise<T[]> {
    const { surface: { clock }, settings: { waitMsMax, bytesMin = Infinity } } = this.options;
    const own = this.newest = {};
    await this.turns.run(() => this.begin());
    const endMs = clock.monotonic() + Math.min(waitMs ?? waitMsMax, waitMsMax, WAIT_MS_MAX);
    const { jumps } = this;
    const records: Taken<T>[] = [];
    let leftBytes = Math.min(bytesMax ?? ANSWER_BYTES_MAX, ANSWER_BYTES_MAX);
    let bytes = 0;
    /** Whether the answer is of no use any more. What it had is left, unless it is not what comes next by now. */
    const isOutdone = () => {
      if (this.newest === own) return false;
      if (this.newest !== null && this.jumps === jumps && records.length > 0) {
        this.hasLeft = true;
        this.buffer = this.buffer.concat(records.splice(0).reverse().map(({ polled }) => polled));
      }
      return true;
    };
    /** Returns whether the answer may leave. */
    const goOn = async () => {
      if (isOutdone()) return true;
      const taken = await this.take(records, convert, leftBytes);
      bytes += taken;
      leftBytes -= taken;
      const isWaitedFor = this.hasLeft;
      this.hasLeft = false;
      const leftMs = endMs - clock.monotonic();
      if (isWaitedFor || this.buffer.length > 0 || bytes > bytesMin || leftMs <= 0) return true;
      try {
        this.buffer = (await this.member.poll(Math.min(leftMs, POLL_MS_MAX))).reverse();
      } catch (error) {
        // What was taken counts as read, so it has to be given out; the next request is told what lasts.
        if (records.length === 0) throw error;
        return true;
      }
      return isOutdone();
    };
    while (!await this.turns.run(goOn));
    return records.map(({ converted }) => converted);
  }

  private async begin(): Promise<void> {
    await this.member.join();
    const nowMs = this.options.surface.clock.monotonic();
    if (nowMs >= this.committedMs + AUTO_COMMIT_MS) await this.commitItself();
  }

  /** Converts what was fetched, as far as it is less than some bytes. Returns how many these are. */
  private async take<T>(
    records: Taken<T>[],
    convert: Convert<T>,
    bytesMax: number,
  ): Promise<number> {
    const { surface, asker } = this.options;
    let bytes = 0;
    let checkedTopic: string | null = null;
    for (let polled; (polled = this.buffer.at(-1)) !== undefined;) {
      if (bytes + bytesOf(polled) >= bytesMax) break;
      try {
        // The buffer can outlive the ACL that allowed the fetch.
        if (polled.topic !== checkedTopic) surface.requireAccess(asker, polled.topic);
        checkedTopic = polled.topic;
        this.requireUnmaskedOrigin(polled);
        const made = convert(polled);
        records.push({ polled, converted: made instanceof Promise ? await made : made });
      } catch (error) {
        if (records.length === 0) throw error;
        break;
      }
      // Its partition may have gone to somebody else meanwhile.
      if (this.buffer.at(-1) === polled) this.buffer.pop();
      bytes += bytesOf(polled);
      if (records.length % CONVERTED_AT_ONCE === 0) await surface.pacer.rest();
    }
    return bytes;
  }

  /** Masked topics cannot be fetched at all, but a dead letter from one can be stored in any topic. */
  private requireUnmaskedOrigin({ topic, partition, record }: Polled): void {
    for (const origin of originTopics(record.headers)) {
      if (!this.masks.some((mask) => appliesToTopic(mask, origin))) continue;
      throw ReadDeniedError.masked(
        `The dead letter at offset ${record.offset} of ${topic}-${partition}`,
      );
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.newest = null;
    try {
      await this.unsubscribe();
    } finally {
      this.client.close();
    }
  }
}
