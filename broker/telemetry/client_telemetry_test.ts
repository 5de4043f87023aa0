import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import {
  GetTelemetrySubscriptions,
} from "../../protocol/messages/71_get_telemetry_subscriptions.ts";
import { PushTelemetry } from "../../protocol/messages/72_push_telemetry.ts";
import { compress, Compression } from "../../protocol/records/compression/compression.ts";
import { ScrapedMetrics } from "../../tests/support/scraped_metrics.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { OtlpError, readMetrics } from "./otlp_metrics.ts";
import { otlpMetrics } from "./testing/otlp.ts";

const CLIENT_METRICS = 16;
const TELEMETRY = [GetTelemetrySubscriptions.key, PushTelemetry.key];

const {
  NONE,
  INVALID_REQUEST,
  INVALID_RECORD,
  TELEMETRY_TOO_LARGE,
  THROTTLING_QUOTA_EXCEEDED,
  UNKNOWN_SUBSCRIPTION_ID,
  UNSUPPORTED_COMPRESSION_TYPE,
} = ErrorCode;

/** Sets a `client-metrics` config; a value of null removes the key. */
async function subscribe(client: WireClient, configs: Record<string, string | null>) {
  const changes = Object.entries(configs).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? 1 : 0,
  }));
  const resource = { resourceType: CLIENT_METRICS, resourceName: "all", configs: changes };
  const { responses } = await client.request(IncrementalAlterConfigs, 1, { resources: [resource] });
  assertEquals(responses[0].errorCode, NONE);
}

/** Sends the client's software name and version, and returns the advertised telemetry APIs. */
async function negotiate(client: WireClient): Promise<number[]> {
  const { apiKeys } = await client.request(ApiVersions, 3, {
    clientSoftwareName: "test-client",
    clientSoftwareVersion: "1.2",
  });
  return apiKeys.map(({ apiKey }) => apiKey).filter((key) => TELEMETRY.includes(key));
}

const getSubscription = (client: WireClient, clientInstanceId = ZERO_UUID) =>
  client.request(GetTelemetrySubscriptions, 0, { clientInstanceId });

type SubscriptionResponse = Awaited<ReturnType<typeof getSubscription>>;

async function push(
  client: WireClient,
  { clientInstanceId, subscriptionId }: Pick<
    SubscriptionResponse,
    "clientInstanceId" | "subscriptionId"
  >,
  rest: { metrics?: Uint8Array; compressionType?: number; terminating?: boolean } = {},
): Promise<number> {
  const { errorCode } = await client.request(PushTelemetry, 0, {
    clientInstanceId,
    subscriptionId,
    metrics: new Uint8Array(0),
    ...rest,
  });
  return errorCode;
}

Deno.test("telemetry: the APIs are advertised only while a subscription exists", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  assertEquals(await negotiate(client), []);
  await subscribe(client, { "metrics": "*" });
  assertEquals(await negotiate(client), TELEMETRY);
  await subscribe(client, { "metrics": null });
  assertEquals(await negotiate(client), []);
});

Deno.test("telemetry: a client gets the union of the subscriptions that match it", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect("billing-7");
  await negotiate(client);
  await subscribe(client, {
    "metrics": "org.apache.kafka.producer.,org.apache.kafka.consumer.",
    "interval.ms": "100",
    "match": "client_id=billing-.*,client_software_version=1\\.[0-9]",
  });
  const subscription = await getSubscription(client);
  assertEquals(subscription.errorCode, NONE);
  assertEquals(subscription.requestedMetrics, [
    "org.apache.kafka.consumer.",
    "org.apache.kafka.producer.",
  ]);
  assertEquals([subscription.pushIntervalMs, subscription.telemetryMaxBytes], [100, 1_048_576]);
  assertEquals(subscription.acceptedCompressionTypes, [4, 3, 1, 2]);
  const other = await node.connect("shop-7");
  await negotiate(other);
  const { requestedMetrics, pushIntervalMs } = await getSubscription(other);
  assertEquals([requestedMetrics, pushIntervalMs], [[], 300_000]);
});

Deno.test("telemetry: pushed metrics are exposed per client and per client software", async () => {
  await using node = await TestBroker.start({ "takhin.http.address": "127.0.0.1:0" });
  const client = await node.connect("billing");
  await negotiate(client);
  await subscribe(client, { "metrics": "*" });
  const subscription = await getSubscription(client);
  const metrics = otlpMetrics({
    "org.apache.kafka.consumer.node.request.latency.avg": [2.5, 7.25],
    "org.apache.kafka.consumer.fetch.manager.records.lag.max": [120],
    "org.apache.kafka.shop.orders.open": [3],
  });
  const { ZSTD: compressionType } = Compression;
  const compressed = compress(compressionType, metrics);
  assertEquals(await push(client, subscription, { metrics: compressed, compressionType }), NONE);
  const response = await fetch(`${node.broker.httpUrl}/clients`);
  assertEquals(await response.json(), [{
    clientId: "billing",
    host: "127.0.0.1",
    listener: "PLAINTEXT",
    user: "ANONYMOUS",
    software: "test-client 1.2",
    connections: 1,
    nodeIds: [1],
    throttledMs: 0,
    produced: { bytes: 0, topics: [] },
    fetched: { bytes: 0, topics: [] },
    metrics: { requestLatencyMs: 7.25, recordsLag: 120 },
  }]);
  const scraped = await ScrapedMetrics.from(node.broker.httpUrl!);
  const labels = '{clientSoftwareName="test-client",metric="recordsLag"}';
  assertEquals(scraped.value(`takhin_client_values${labels}`), 120);
  assertEquals(scraped.value(`takhin_client_pushing${labels}`), 1);
});

Deno.test("telemetry: invalid requests get Kafka's error codes", async () => {
  await using node = await TestBroker.start({ "telemetry.max.bytes": "1000" });
  const client = await node.connect();
  await subscribe(client, { "metrics": "*", "interval.ms": "3600000" });
  const subscription = await getSubscription(client);
  assertEquals(
    (await getSubscription(client, subscription.clientInstanceId)).errorCode,
    THROTTLING_QUOTA_EXCEEDED,
  );
  const first = async (rest: Parameters<typeof push>[2], subscriptionId?: number) => {
    const fresh = await getSubscription(client);
    return push(client, { ...fresh, subscriptionId: subscriptionId ?? fresh.subscriptionId }, rest);
  };
  assertEquals(await first({}, 7), UNKNOWN_SUBSCRIPTION_ID);
  assertEquals(await first({ compressionType: 9 }), UNSUPPORTED_COMPRESSION_TYPE);
  assertEquals(await first({ metrics: new Uint8Array(1001) }), TELEMETRY_TOO_LARGE);
  const metrics = Uint8Array.of(1, 2, 3);
  assertEquals(await first({ metrics, compressionType: Compression.GZIP }), INVALID_RECORD);
  assertEquals(await first({ metrics: Uint8Array.of(0xff) }), INVALID_RECORD);
  assertEquals(
    await push(client, { ...subscription, clientInstanceId: ZERO_UUID }),
    INVALID_REQUEST,
  );
  assertEquals(
    await push(client, subscription),
    NONE,
    "the first push after subscribing is never throttled",
  );
  assertEquals(await push(client, subscription), THROTTLING_QUOTA_EXCEEDED);
  assertEquals(
    await push(client, subscription, { terminating: true }),
    NONE,
    "a terminating push is never throttled",
  );
  assertEquals(await push(client, subscription), INVALID_REQUEST);
});

Deno.test("OTLP metrics: truncated or malformed input is rejected", () => {
  const bytes = otlpMetrics({ a: [1, 2.5], b: [-3] });
  const found: unknown[] = [];
  readMetrics(bytes, (name, value) => found.push([name, value]));
  assertEquals(found, [["a", 1], ["a", 2.5], ["b", -3]]);
  for (let end = 1; end < bytes.length; end++) {
    assertThrows(() => readMetrics(bytes.subarray(0, end), () => {}), OtlpError);
  }
  const { message } = assertThrows(() => readMetrics(Uint8Array.of(3), () => {}), OtlpError);
  assertMatch(message, /type 3/);
});
