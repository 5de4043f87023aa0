/** Reads a partition from its leader, as a consumer does, and holds what it is told against what it was. */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { NAMED_VERSION } from "../../support/wire_records.ts";
import { type ReadRecord, recordsIn } from "../../support/visible_records.ts";
import type { Place, RoamingClient } from "./simulated_client.ts";

const BYTES_MAX = 1 << 16;
/** Brokers have ids, and see what is not committed as well. */
const CONSUMER = -1;

const LATEST = -1;

export class Reader {
  readonly records: ReadRecord[] = [];
  position = 0;
  /** The largest end of the partition that was told. */
  private end = 0;

  constructor(
    private readonly client: RoamingClient,
    readonly place: Place,
    readonly isCommitted: boolean,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    const { world } = this.client;
    while (!isOver()) {
      if (world.chance(20)) await this.askEnd();
      else if (await this.read()) await this.client.rest();
      else await this.client.pause();
    }
  }

  /** Asks until somebody says where the partition ends. */
  async whereItEnds(): Promise<number> {
    for (;;) {
      const end = await this.askEnd();
      if (end !== null) return end;
      await this.client.pause();
    }
  }

  /** Reads up to an offset, once that is stable. */
  async readUntil(end: number): Promise<void> {
    while (this.position < end) if (!await this.read()) await this.client.pause();
  }

  private fail(what: string): void {
    const { place: { topic, partition }, client: { world } } = this;
    world.fail(`${topic}-${partition}: ${what}`);
  }

  private failed(api: string, code: number | undefined): void {
    if (code !== undefined && !isRetriable(code)) this.fail(`${api}: ${errorName(code)}`);
    this.client.forgetLeader(this.place);
  }

  /** Where the partition ends, or null. It never goes back (KIP-207). */
  private async askEnd(): Promise<number | null> {
    const { client, place: { topic: name, partition }, isCommitted } = this;
    const leader = await client.leaderOf(this.place);
    const [answer] = await client.ask(leader.node, ListOffsets, 7, [{
      replicaId: CONSUMER,
      isolationLevel: Number(isCommitted),
      topics: [{
        name,
        partitions: [{
          partitionIndex: partition,
          currentLeaderEpoch: leader.epoch,
          timestamp: LATEST,
        }],
      }],
    }]);
    const found = answer?.topics[0].partitions[0];
    if (found?.errorCode !== ErrorCode.NONE) {
      this.failed("ListOffsets", found?.errorCode);
      return null;
    }
    if (found.offset < this.end) this.fail(`it ends at ${found.offset}, and was at ${this.end}`);
    return this.end = found.offset;
  }

  /** Reads on. Returns whether there was anything. */
  async read(): Promise<boolean> {
    const { client, place: { topic, partition }, position } = this;
    const leader = await client.leaderOf(this.place);
    const [answer] = await client.ask(leader.node, Fetch, NAMED_VERSION, [{
      maxWaitMs: 100,
      minBytes: 1,
      maxBytes: BYTES_MAX,
      isolationLevel: Number(this.isCommitted),
      sessionEpoch: -1,
      topics: [{
        topic,
        partitions: [{
          partition,
          currentLeaderEpoch: leader.epoch,
          fetchOffset: position,
          partitionMaxBytes: BYTES_MAX,
        }],
      }],
    }]);
    const found = answer?.responses[0].partitions[0];
    if (found?.errorCode !== ErrorCode.NONE) {
      this.failed("Fetch", found?.errorCode);
      return false;
    }
    const { records, next } = recordsIn(found.records, position, found.abortedTransactions ?? []);
    this.records.push(...records);
    this.position = next;
    return next > position;
  }
}
