/**
 * Time of requests (KIP-124), with a quota so small that each request is beyond it and waits for a
 * whole window: so it shows in every version of every API whether its answer tells a throttle time.
 */
import { API_TABLE, apiEntry } from "../../../../broker/dispatch/api_table.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { UnregisterBroker } from "../../../../protocol/messages/64_unregister_broker.ts";
import type { Draft, Message } from "../../../../protocol/schema/schema.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import type { ThrottledClients } from "./throttled_clients.ts";

const PERCENT = 1e-9;

/** No broker has this id. */
const NO_BROKER = 99;

/** From this version on, Kafka never answers a request without transactions. */
const BATCHED_VERSION = 4;

/** What must not have its default: a request that is answered, and breaks nothing. */
const BODIES: Readonly<Record<number, Draft<Message>>> = {
  [Produce.key]: { acks: 1 },
  [UnregisterBroker.key]: { brokerId: NO_BROKER },
};

export async function askRequests(clients: ThrottledClients): Promise<void> {
  const id = clients.own("requests");
  await clients.limit([[[["client-id", id]], "request_percentage", PERCENT]]);
  for (const { api, min, max } of API_TABLE) {
    if (!api.listeners.includes("broker")) continue;
    const last = api.key === AddPartitionsToTxn.key ? BATCHED_VERSION - 1 : max;
    for (let version = min; version <= last; version++) {
      const connection = await clients.connect(id);
      await clients.ask(
        connection,
        "beyond its time",
        api,
        version,
        BODIES[api.key] ?? {},
        (answer) => {
          const { throttleTimeMs } = answer as { throttleTimeMs?: number };
          return (throttleTimeMs ?? "(not told)") as Json;
        },
      );
      connection.close();
    }
  }
  // Those that have no quota are not concerned.
  const free = await clients.connect(clients.own("free"));
  const { api, max } = apiEntry(3)!;
  await clients.ask(
    free,
    "without a quota",
    api,
    max,
    {},
    (answer) => (answer as { throttleTimeMs?: number }).throttleTimeMs as Json,
  );
}
