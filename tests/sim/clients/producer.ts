/** An idempotent producer with acks=all, for one partition: up to five batches are on the way at a time. */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { batchOf, NAMED_VERSION } from "../../support/wire_records.ts";
import type { Place, RoamingClient } from "./simulated_client.ts";

/** `max.in.flight.requests.per.connection` with idempotence. */
const IN_FLIGHT_MAX = 5;

const OK: ReadonlySet<number> = new Set([ErrorCode.NONE, ErrorCode.DUPLICATE_SEQUENCE_NUMBER]);

interface Batch {
  readonly sequence: number;
  readonly values: readonly string[];
  isTaken: boolean;
}

export class Producer {
  /** What was acknowledged, in order. */
  readonly acknowledged: string[] = [];
  private producerId = -1;
  private sequence = 0;
  private waiting: Batch[] = [];

  constructor(
    private readonly client: RoamingClient,
    readonly name: string,
    readonly place: Place,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    const { client, client: { world } } = this;
    await this.init();
    while (!isOver() || this.waiting.length > 0) {
      // As Kafka does, nodes take any sequence number for the first that they see of a producer.
      const inFlightMax = this.acknowledged.length === 0 ? 1 : IN_FLIGHT_MAX;
      if (!isOver()) this.add(world.between(1, inFlightMax));
      if (!await this.send()) await client.pause();
      await client.rest();
    }
  }

  private async init(): Promise<void> {
    const { client, client: { world } } = this;
    while (this.producerId < 0) {
      const body = { transactionalId: null, transactionTimeoutMs: 1000 };
      const [answer] = await client.ask(world.between(1, 3), InitProducerId, 4, [body]);
      if (answer?.errorCode === ErrorCode.NONE) this.producerId = answer.producerId;
      else await client.pause();
    }
  }

  private add(count: number): void {
    while (this.waiting.length < count) {
      const records = this.client.world.between(1, 3);
      const values = Array.from({ length: records }, (_, i) => `${this.name}/${this.sequence + i}`);
      this.waiting.push({ sequence: this.sequence, values, isTaken: false });
      this.sequence += records;
    }
  }

  /** Sends what is not acknowledged yet, in order. Returns whether all of it is now. */
  private async send(): Promise<boolean> {
    const { client, place: { topic, partition }, producerId } = this;
    const { node: leader } = await client.leaderOf(this.place);
    const answers = await client.ask(
      leader,
      Produce,
      NAMED_VERSION,
      this.waiting.map(({ sequence, values }) => ({
        acks: -1,
        timeoutMs: 500,
        topicData: [{
          name: topic,
          partitionData: [{
            index: partition,
            records: batchOf(values, { producerId, producerEpoch: 0, baseSequence: sequence }),
          }],
        }],
      })),
    );
    const codes = answers.map((answer) => answer?.responses[0].partitionResponses[0].errorCode);
    const said = codes.map((code) => code === undefined ? "nothing" : errorName(code));
    const sent = this.waiting.map(({ sequence }) => sequence);
    client.world.tell(`${this.name} sends ${sent} to ${leader}: ${said}`);
    let hasFailed = false;
    for (const [i, code] of codes.entries()) {
      if (code !== undefined && OK.has(code)) {
        this.waiting[i].isTaken = true;
        continue;
      }
      // What follows a batch that was not taken is out of order.
      if (code !== undefined && !hasFailed && !isRetriable(code)) {
        client.world.fail(`${this.name} was refused for no reason: ${errorName(code)}`);
      }
      hasFailed = true;
    }
    // One that was there already may be acknowledged before those that stand before it.
    while (this.waiting[0]?.isTaken) this.acknowledged.push(...this.waiting.shift()!.values);
    if (hasFailed) client.forgetLeader(this.place);
    return !hasFailed;
  }
}
