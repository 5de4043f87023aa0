import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { applyRecords } from "../../cluster/image/apply.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../cluster/image/metadata_image.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { listenerSpecs } from "../network/listeners.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { NodeQuotas } from "./node_quotas.ts";

const TWO_LISTENERS = {
  "listeners": "PLAINTEXT://127.0.0.1:1,CLIENTS://127.0.0.1:2",
  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT",
};

function nodeQuotas(configs: Record<string, string> = {}) {
  const config = new BrokerConfig(checkBrokerConfigs(Object.entries({
    listeners: "PLAINTEXT://127.0.0.1:1",
    ...configs,
  })));
  const clock = new ManualClock();
  const logger = new LogRecorder();
  const quotas = new NodeQuotas({ config, specs: listenerSpecs(config), clock, logger });
  return { config, clock, logger, quotas };
}

type Quota = [entity: Record<string, string | null>, key: string, value: number];

function imageOf(...quotas: Quota[]): MetadataImage {
  const records = quotas.map(([entity, key, value]) =>
    metadataRecord("ClientQuotaRecord", 0, {
      entity: Object.entries(entity).map(([entityType, entityName]) => ({
        entityType,
        entityName,
      })),
      key,
      value,
    })
  );
  return applyRecords(EMPTY_IMAGE, records, records.length, 1).image;
}

/** Returns how many connections of a burst are accepted before one is delayed or rejected. */
function allowed({ quotas }: ReturnType<typeof nodeQuotas>, listener: string, address: string) {
  for (let served = 0; served < 1000; served++) {
    const delayMs = quotas.connections.recordAccepted(listener, quotas.nowMs);
    if (delayMs > 0) return served;
    if (quotas.connections.recordAddress(listener, address, quotas.nowMs) > 0) return served;
  }
  return Infinity;
}

Deno.test("NodeQuotas: each quota type applies to the matching clients", () => {
  const { quotas } = nodeQuotas();
  quotas.applyImage(imageOf(
    [{ user: "u" }, "producer_byte_rate", 1],
    [{ "client-id": "c", user: null }, "consumer_byte_rate", 2],
    [{ "client-id": null }, "request_percentage", 3],
    [{ user: null }, "controller_mutation_rate", 4],
  ));
  const { produce, fetch, request, controllerMutation } = quotas.managers
    .sensorsOf(null, "u", "c", quotas.nowMs);
  assertEquals(
    [produce?.limit, fetch?.limit, request?.limit, controllerMutation?.limit],
    [1, 2, 3, 4],
  );
});

Deno.test("NodeQuotas: unknown keys and entity types are ignored", () => {
  const { quotas } = nodeQuotas();
  quotas.applyImage(imageOf(
    [{ user: "u" }, "no_such_rate", 1],
    [{ ip: "10.0.0.1", user: "u" }, "producer_byte_rate", 1],
    [{ team: "t" }, "producer_byte_rate", 1],
  ));
  assert(!quotas.managers.areEnabled);
});

Deno.test("NodeQuotas: an image with the same quotas keeps the sensors", () => {
  const { quotas } = nodeQuotas();
  const image = imageOf([{ user: "u" }, "producer_byte_rate", 1]);
  quotas.applyImage(image);
  const sensors = quotas.managers.sensorsOf(null, "u", "c", quotas.nowMs);
  quotas.applyImage({ ...image, offset: image.offset + 1 });
  assert(quotas.managers.sensorsOf(sensors, "u", "c", quotas.nowMs) === sensors);
});

Deno.test("NodeQuotas: IP addresses are normalized, and hostnames are logged and ignored", () => {
  const node = nodeQuotas();
  node.quotas.applyImage(imageOf(
    [{ ip: "0:0:0:0:0:0:0:1" }, "connection_creation_rate", 1],
    [{ ip: null }, "connection_creation_rate", 2],
    [{ ip: "some.host" }, "connection_creation_rate", 3],
    [{ ip: "10.0.0.9" }, "connection_creation_rate", 2147483647],
  ));
  assertEquals(allowed(node, "PLAINTEXT", "::1"), 10);
  assertEquals(allowed(node, "PLAINTEXT", "10.0.0.2"), 20);
  assertEquals(allowed(node, "PLAINTEXT", "10.0.0.9"), Infinity);
  assertEquals(node.logger.of("quota has no effect").map(({ fields }) => fields.ip), ["some.host"]);
});

Deno.test("NodeQuotas: a listener's rate overrides the broker-wide rate, and is dynamic", () => {
  const listenerKey = "listener.name.clients.max.connection.creation.rate";
  const node = nodeQuotas({
    ...TWO_LISTENERS,
    "max.connection.creation.rate": "3",
    [listenerKey]: "1",
  });
  assertEquals(allowed(node, "CLIENTS", "10.0.0.1"), 10);
  node.config.setDynamic(new Map([[listenerKey, "2"]]), new Map());
  assertEquals(allowed(node, "CLIENTS", "10.0.0.1"), 20 - 11, "earlier connections still count");
});

Deno.test("NodeQuotas: the inter-broker listener is exempt from the broker-wide rate if there is another listener", () => {
  const node = nodeQuotas({
    ...TWO_LISTENERS,
    "max.connection.creation.rate": "3",
    "listener.name.plaintext.max.connection.creation.rate": "2147483647",
    "listener.name.clients.max.connection.creation.rate": "2147483647",
  });
  assertEquals(allowed(node, "PLAINTEXT", "10.0.0.1"), Infinity);
  assertEquals(allowed(node, "CLIENTS", "10.0.0.1"), 30);
});

Deno.test("NodeQuotas: uses the configured quota windows", () => {
  const { quotas } = nodeQuotas({
    "quota.window.num": "3",
    "quota.window.size.seconds": "2",
    "controller.quota.window.num": "5",
    "controller.quota.window.size.seconds": "4",
  });
  quotas.applyImage(imageOf(
    [{ user: null }, "producer_byte_rate", 100],
    [{ user: null }, "controller_mutation_rate", 1],
  ));
  const { produce, controllerMutation } = quotas.managers.sensorsOf(null, "u", "c", quotas.nowMs);
  // 800 bytes in two windows of two seconds are 200 bytes per second.
  assertEquals(produce!.record(800, quotas.nowMs), 4000);
  controllerMutation!.take(21, quotas.nowMs);
  assertEquals(controllerMutation!.overdrawnMs(quotas.nowMs), 1000, "the bucket holds 20 tokens");
});

Deno.test("NodeQuotas: sensors expire after an hour of inactivity", () => {
  const { quotas, clock } = nodeQuotas();
  quotas.applyImage(imageOf([{ user: null }, "producer_byte_rate", 100]));
  quotas.managers.sensorsOf(null, "u", "c", quotas.nowMs);
  clock.advance(3_600_000);
  assertEquals(quotas.managers.produce.sensorCount, 1);
  clock.advance(60_000);
  assertEquals(quotas.managers.produce.sensorCount, 0);
  quotas.close();
});
