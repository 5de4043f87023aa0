/**
 * Request quotas (KIP-124). The quota is so small that every request is throttled for a full
 * window, which shows whether each version of each API reports a throttle time.
 */
import { API_TABLE } from "../../../../broker/dispatch/preload_handlers.ts";
import { apiEntry } from "../../../../broker/dispatch/api_table.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { UnregisterBroker } from "../../../../protocol/messages/64_unregister_broker.ts";
import type { Draft, Message } from "../../../../protocol/schema/schema.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import type { ThrottledClients } from "./throttled_clients.ts";

const PERCENT = 1e-9;

/** No broker has this id. */
const NO_BROKER = 99;

/** Starting at this version, Kafka never responds to a request without transactions. */
const BATCHED_VERSION = 4;

/** Non-default fields that are needed for a request to be harmless and get a response. */
const BODIES: Readonly<Record<number, Draft<Message>>> = {
  [Produce.key]: { acks: 1 },
  [UnregisterBroker.key]: { brokerId: NO_BROKER },
};

export async function testRequests(clients: ThrottledClients): Promise<void> {
  const id = clients.unique("requests");
  await clients.setQuotas([[[["client-id", id]], "request_percentage", PERCENT]]);
  for (const { api, min, max } of API_TABLE) {
    if (!api.listeners.includes("broker")) continue;
    const last = api.key === AddPartitionsToTxn.key ? BATCHED_VERSION - 1 : max;
    for (let version = min; version <= last; version++) {
      const connection = await clients.connect(id);
      await clients.send(
        connection,
        "over the request quota",
        api,
        version,
        BODIES[api.key] ?? {},
        (response) => {
          const { throttleTimeMs } = response as { throttleTimeMs?: number };
          return (throttleTimeMs ?? "(not reported)") as Json;
        },
      );
      connection.close();
    }
  }
  // Clients without a quota are not throttled.
  const free = await clients.connect(clients.unique("free"));
  const { api, max } = apiEntry(3)!;
  await clients.send(
    free,
    "without a quota",
    api,
    max,
    {},
    (response) => (response as { throttleTimeMs?: number }).throttleTimeMs as Json,
  );
}
