/** Runs the cutover commands with clients whose requests a test can intercept. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import type { Finding } from "../../../client/mirror/cutover.ts";
import { readBounds } from "../../../client/mirror/logs/layout.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeRecords } from "../../../client/consumer/reader.ts";
import type { PromotionOptions } from "../../../client/mirror/planned_promotion.ts";
import { promoteTopics, type Promotion } from "../../../client/mirror/promote.ts";
import { type Rollback, rollBackTopics } from "../../../client/mirror/rollback.ts";
import { readMirrorTopics } from "../../../client/mirror/state.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { produceRecords } from "../topics.ts";
import type { MirrorPair } from "./mirror_pair.ts";

export interface Side {
  readonly client: ClusterClient;
}

export interface Sides {
  readonly source: Side;
  readonly mirror: Side;
}

/** Replaces the sending of each request, to either cluster. */
export type Interceptor = <T>(apiName: string, send: () => Promise<T>) => Promise<T>;

function interceptedClient(bootstrapServers: string, interceptor: Interceptor): ClusterClient {
  return new ClusterClient({
    bootstrapServers,
    async open(address) {
      const connection = await ClientConnection.connect({ ...address, clientId: "cutover" });
      return {
        get isClosed() {
          return connection.isClosed;
        },
        close: () => connection.close(),
        request: (api, ...rest) => interceptor(api.name, () => connection.request(api, ...rest)),
      };
    },
  });
}

export function intercept(pair: MirrorPair, interceptor: Interceptor): Sides & Disposable {
  const clients = [pair.source, pair.mirror].map(({ address }) =>
    interceptedClient(address, interceptor)
  );
  return {
    source: { client: clients[0] },
    mirror: { client: clients[1] },
    [Symbol.dispose]: () => clients.forEach((client) => client.close()),
  };
}

/** Runs `action` before the first request of an API. */
export function beforeFirst(name: string, action: () => Promise<unknown>): Interceptor {
  let done: Promise<unknown> | undefined;
  return async (apiName, send) => {
    if (apiName === name) await (done ??= action());
    return await send();
  };
}

export function promote(
  { mirror, source }: Sides,
  topics: string[] | null,
  options?: Partial<PromotionOptions>,
): Promise<Promotion> {
  return promoteTopics(mirror.client, source.client, {
    topics,
    timeoutMs: 60_000,
    idleMs: 0,
    ...options,
  });
}

export function rollBack(
  { mirror, source }: Sides,
  topic: string,
  options?: { appends: boolean },
): Promise<Rollback> {
  return rollBackTopics(mirror.client, source.client, {
    topics: [topic],
    execute: true,
    ...options,
  });
}

export function assertFinding(findings: readonly Finding[], text: string): void {
  const all = findings.map(({ resource, message }) => `${resource}: ${message}`).join("\n");
  assert(all.includes(text), `expected "${text}" in: ${all}`);
}

export async function stateOf({ mirror }: Sides, topic: string): Promise<string | undefined> {
  return (await readMirrorTopics(mirror.client, [topic])).get(topic)?.state;
}

function recordOf(asciiValue: string): RecordInput {
  const headers = [[Uint8Array.of(104), null]] as const;
  return { asciiKey: asciiValue[0], asciiValue, headers, timestamp: Date.now() - 1_000 };
}

export function write({ client }: Side, topic: string, ...values: string[]): Promise<void> {
  return produceRecords(client, topic, values.map(recordOf), 0);
}

export async function openTransaction(
  { client }: Side,
  topic: string,
  value: string,
): Promise<TransactionalProducer> {
  const producer = await TransactionalProducer.create(client, { transactionalId: topic + value });
  await producer.send([{ ...recordOf(value), topic, partition: 0 }]);
  return producer;
}

/** Returns the committed records of partition 0 with everything but their offsets. */
export async function contents({ client }: Side, topic: string): Promise<string[]> {
  const [{ start, stable }] = (await readBounds(client, [topic])).get(topic)!.partitions;
  const found: string[] = [];
  for (let offset = start; offset < stable;) {
    const fetched = await fetchBatches(client, topic, new Map([[0, offset]]), {
      isolation: "committed",
    });
    const { records, nextOffset } = await decodeRecords(fetched.get(0)!, offset);
    for (const { key, value, timestamp, headers } of records) {
      found.push(`${key} ${value?.subarray(0, 8)} ${value?.length} ${timestamp} ${headers}`);
    }
    offset = nextOffset;
  }
  return found;
}

export async function commit(
  { client }: Side,
  group: string,
  topic: string,
  offset: number,
): Promise<void> {
  const offsets = [{ topic, partition: 0, offset, metadata: "m", leaderEpoch: 0 }];
  assertEquals(await commitOffsets(client, group, offsets), []);
}

export async function committed(
  { client }: Side,
  group: string,
  topic: string,
): Promise<number | undefined> {
  return (await committedOffsets(client, group)).get(`${topic}-0`)?.offset;
}
