/** The client side of a share session in a scenario. It tracks the session epoch. */
import {
  ShareFetch,
  type ShareFetchResponse,
} from "../../../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../../../protocol/messages/79_share_acknowledge.ts";
import type { Decoded, Draft } from "../../../../protocol/schema/schema.ts";
import type { Queue } from "./setup.ts";

export const GAP = 0;
export const ACCEPT = 1;
export const RELEASE = 2;
export const REJECT = 3;
export const RENEW = 4;

export const RECORD_LIMIT = 1;
export const FINAL_EPOCH = -1;

/** The fields of a ShareFetch that renews locks. */
export const RENEWING = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 };

/** An offset range with one acknowledgement type, or one for each offset. */
export type Ack = readonly [first: number, last: number, ...types: number[]];

export type FetchFields = Draft<typeof ShareFetch.request>;
type AcknowledgeFields = Draft<typeof ShareAcknowledge.request>;
type Fetched = Decoded<typeof ShareFetchResponse>;

export interface Acquired {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
}

const FETCH_DEFAULTS = {
  maxWaitMs: 20,
  minBytes: 1,
  maxBytes: 1_000_000,
  maxRecords: 500,
  batchSize: 500,
};

/** Builds the `topics` of a request for one partition. */
export function topicsOf(topicId: string, partitionIndex: number, acks: readonly Ack[] = []) {
  const acknowledgementBatches = acks.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => ({
    firstOffset,
    lastOffset,
    acknowledgeTypes,
  }));
  return [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }];
}

function acquiredIn({ responses }: Fetched): Acquired[] {
  return responses.flatMap(({ partitions }) => partitions.flatMap((p) => p.acquiredRecords));
}

export class ShareSession {
  /** The epoch of the next request. */
  epoch = 0;

  /** `name` is the member id and the name of the connection. */
  constructor(readonly queue: Queue, readonly name: string) {}

  /** Builds the `topics` of a request for partition 0 of the queue. */
  with(...acks: Ack[]) {
    return { topics: topicsOf(this.queue.topicId, 0, acks) };
  }

  /** Returns the identifying fields. An explicit epoch does not advance the session's epoch. */
  private header(explicitEpoch?: number) {
    const shareSessionEpoch = explicitEpoch ?? this.epoch++;
    return { groupId: this.queue.groupId, memberId: this.name, shareSessionEpoch };
  }

  /** The first request of a session adds partition 0. */
  private fetchRequest(fields: FetchFields): FetchFields {
    const header = this.header(fields.shareSessionEpoch);
    const added = header.shareSessionEpoch === 0 ? this.with() : {};
    return { ...FETCH_DEFAULTS, ...header, ...added, ...fields };
  }

  /** Sends one ShareFetch. */
  async fetch(label: string, fields: FetchFields = {}): Promise<Acquired[]> {
    const { queue: { client }, name: as } = this;
    return acquiredIn(await client.send(label, ShareFetch, this.fetchRequest(fields), { as }));
  }

  /**
   * Fetches until it acquires records or fails, because loading a share-partition and releasing
   * records are asynchronous.
   */
  async acquire(
    label: string,
    fields: FetchFields = {},
    attemptsMax?: number,
  ): Promise<Acquired[]> {
    const response = await this.queue.client.until(
      label,
      ShareFetch,
      () => this.fetchRequest(fields),
      (fetched) => fetched.errorCode !== 0 || acquiredIn(fetched).length > 0,
      { as: this.name, attemptsMax },
    );
    return acquiredIn(response);
  }

  /** Opens the session without acquiring records. */
  async open(fields: FetchFields = {}): Promise<void> {
    const request = this.fetchRequest({ maxRecords: 0, ...fields });
    await this.queue.client.sendUnsaved(ShareFetch, request, { as: this.name });
  }

  /** Acknowledges records of partition 0. */
  acknowledge(label: string, ...acks: Ack[]): Promise<boolean> {
    const isRenewAck = this.queue.client.level > 1 && acks.some((ack) => ack.includes(RENEW, 2));
    return this.sendAcknowledge(label, { ...this.with(...acks), isRenewAck });
  }

  /** Sends one ShareAcknowledge, and returns whether it succeeded for all partitions. */
  async sendAcknowledge(label: string, fields: AcknowledgeFields): Promise<boolean> {
    const request = { ...this.header(fields.shareSessionEpoch), ...fields };
    const { errorCode, responses } = await this.queue.client.send(
      label,
      ShareAcknowledge,
      request,
      {
        as: this.name,
      },
    );
    return errorCode === 0 &&
      responses.every(({ partitions }) => partitions.every((each) => each.errorCode === 0));
  }

  async close(label: string, fields: AcknowledgeFields = {}): Promise<void> {
    await this.sendAcknowledge(label, { shareSessionEpoch: FINAL_EPOCH, ...fields });
    this.epoch = 0;
  }
}

/**
 * Loads the share-partitions of an empty queue. A response omits a share-partition that is still
 * loading when its wait ends. Each has its own session, because Takhin unloads one that has none.
 */
export async function load({ client, groupId, topicId, partitions }: Queue): Promise<void> {
  for (let index = 0; index < partitions; index++) {
    const topics = topicsOf(topicId, index);
    await client.until(
      `loads partition ${index}`,
      ShareFetch,
      { ...FETCH_DEFAULTS, groupId, memberId: `loader${index}`, topics },
      ({ errorCode, responses }) => errorCode !== 0 || responses.length > 0,
      { as: "loader" },
    );
  }
}

/** Returns sessions with the given member ids. */
export function sessionsOf(queue: Queue, ...names: string[]): ShareSession[] {
  return names.map((name) => new ShareSession(queue, name));
}

/** Converts acquired ranges to acknowledgements of one type. */
export function acksOf(acquired: readonly Acquired[], type: number): Ack[] {
  return acquired.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset, type]);
}
