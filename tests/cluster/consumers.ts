/** Those who read while a cluster is hurt: a consumer group, and a transactional copy of the topic. */
import type { ClusterClient } from "../../client/cluster.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Random } from "../../lib/random.ts";
import { readCommitted } from "../support/committed_records.ts";
import type { ReadRecord } from "../support/records.ts";
import { Copier } from "./copier.ts";
import { GroupMember } from "./group_member.ts";

const MEMBERS = 2;

/** How long they may take to come to the end once nobody writes any more, in milliseconds. */
const PATIENCE_MS = 60_000;

export interface ConsumersOptions {
  /** Makes a client, for each of them one. */
  readonly client: () => ClusterClient;
  readonly topic: string;
  readonly copy: string;
  readonly partitions: number;
  readonly random: Random;
}

export class Consumers {
  private readonly clients: ClusterClient[] = [];
  private readonly copier: Copier;
  private readonly members: GroupMember[];
  /** By partition, the offsets that the group has read. */
  private readonly read: Set<number>[];
  private work: Promise<unknown> = Promise.resolve();
  /** What must not happen, if it has. */
  failure: unknown = null;
  /** Where the partitions end, once nobody writes any more. */
  private ends: ReadonlyMap<number, number> | null = null;

  constructor(private readonly options: ConsumersOptions) {
    const { topic, copy, partitions, random } = options;
    this.read = Array.from({ length: partitions }, () => new Set());
    this.copier = new Copier({ client: this.client(), from: topic, to: copy, partitions, random });
    this.members = Array.from({ length: MEMBERS }, () =>
      new GroupMember({
        client: this.client(),
        memberId: crypto.randomUUID(),
        topic,
        onRead: (partition, offsets) => offsets.forEach((each) => this.read[partition].add(each)),
      }));
  }

  private client(): ClusterClient {
    const client = this.options.client();
    this.clients.push(client);
    return client;
  }

  start(): void {
    const isDone = () =>
      this.ends !== null && this.read.every((offsets, i) => offsets.size >= this.ends!.get(i)!);
    const members = this.members.map((member) => member.run(isDone));
    this.work = Promise.all([...members, this.copier.run(() => this.ends)]);
    this.work.catch((error) => this.failure = error);
  }

  /**
   * Waits until they have come to the end of what was written. Throws where they cannot, or where the copy
   * is another one.
   */
  async check(written: readonly (readonly ReadRecord[])[]): Promise<void> {
    this.ends = new Map(written.map((records, i) => [i, records.length]));
    const limit = Promise.withResolvers<void>();
    const timer = setTimeout(() => {
      const read = this.read.map(({ size }) => size);
      const what = `read ${read}, copied ${this.copier.copied}, of ${[...this.ends!.values()]}`;
      limit.reject(new Error(`readers do not come to the end: ${what}`));
    }, PATIENCE_MS);
    await Promise.race([this.work, limit.promise]).finally(() => clearTimeout(timer));
    const { copy } = this.options;
    const contents = (records: readonly ReadRecord[]) =>
      records.map(({ key, value, headers }) => JSON.stringify([key, value, headers]));
    for (const [partition, records] of written.entries()) {
      const copied = (await readCommitted(this.clients[0], copy, partition, 0)).records;
      const [is, was] = [contents(copied), contents(records)];
      const at = was.findIndex((each, i) => each !== is[i]);
      assertEquals([is.length, at], [was.length, -1], `${copy}-${partition}: length, difference`);
    }
    const { committed, aborted } = this.copier;
    console.log(`${committed} transactions were committed, ${aborted} aborted`);
  }

  close(): void {
    for (const client of this.clients) client.close();
  }
}
