import { assert, assertEquals, assertStrictEquals } from "../lib/testing/assert.ts";
import { ConnectionRates } from "./connection_rates.ts";
import type { EntityQuota } from "./quota_limits.ts";
import { type ClientQuotaKey, QuotaManagers } from "./quota_managers.ts";
import { SENSOR_EXPIRY_MS } from "./sensor_table.ts";

const WINDOWS = { windows: 11, windowMs: 1000 };
const NOW_MS = 1000;
const MINUTE_MS = 60_000;

function managers(sensorsMax?: number): QuotaManagers {
  return new QuotaManagers({ windows: WINDOWS, controllerWindows: WINDOWS, sensorsMax });
}

function update(quotas: QuotaManagers, some: Partial<Record<ClientQuotaKey, EntityQuota[]>>) {
  quotas.update({
    producer_byte_rate: [],
    consumer_byte_rate: [],
    request_percentage: [],
    controller_mutation_rate: [],
    ...some,
  });
}

const forClient = (clientId: string | null, limit: number) => ({
  user: undefined,
  clientId,
  limit,
});

Deno.test("QuotaManagers: creates sensors only for quota types that are in use", () => {
  const quotas = managers();
  assert(!quotas.areEnabled);
  update(quotas, { consumer_byte_rate: [forClient("c", 10)] });
  assert(quotas.areEnabled);
  const sensors = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertEquals([sensors.produce, sensors.request, sensors.controllerMutation], [null, null, null]);
  assertEquals(sensors.fetch?.limit, 10);
  update(quotas, {});
  assert(!quotas.areEnabled);
});

Deno.test("QuotaManagers: clients with the same ID share a rate, which survives a quota change", () => {
  const quotas = managers();
  update(quotas, { producer_byte_rate: [forClient("c", 100)] });
  const first = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertEquals(first.produce!.record(1000, NOW_MS), 0);
  const second = quotas.sensorsOf(null, "other", "c", NOW_MS);
  assertEquals(second.produce!.record(100, NOW_MS), 1000);
  update(quotas, { producer_byte_rate: [forClient("c", 50)] });
  assertEquals(first.produce!.limit, 50);
  const again = quotas.sensorsOf(first, "u", "c", NOW_MS);
  assert(again !== first, "a quota change invalidates cached sensors");
  assertStrictEquals(again.produce, first.produce);
  assertEquals(again.produce!.record(0, NOW_MS), 12_000);
});

Deno.test("QuotaManagers: cached sensors are reused only for the same user and client ID", () => {
  const quotas = managers();
  update(quotas, { producer_byte_rate: [forClient(null, 100)] });
  const cached = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertStrictEquals(quotas.sensorsOf(cached, "u", "c", NOW_MS), cached);
  assert(quotas.sensorsOf(cached, "u", "d", NOW_MS) !== cached);
  assert(quotas.sensorsOf(cached, "v", "c", NOW_MS) !== cached);
});

Deno.test("QuotaManagers: evicts sensors that have been idle for an hour", () => {
  const quotas = managers();
  update(quotas, { producer_byte_rate: [forClient(null, 100)] });
  const idle = quotas.sensorsOf(null, "u", "idle", NOW_MS);
  const busy = quotas.sensorsOf(null, "u", "busy", NOW_MS);
  busy.produce!.record(1, NOW_MS + MINUTE_MS);
  quotas.expire(NOW_MS + SENSOR_EXPIRY_MS + 1);
  assertEquals(quotas.produce.sensorCount, 1);
  const laterMs = NOW_MS + SENSOR_EXPIRY_MS + 1;
  assertStrictEquals(quotas.sensorsOf(busy, "u", "busy", laterMs).produce, busy.produce);
  const renewed = quotas.sensorsOf(idle, "u", "idle", laterMs);
  assert(renewed.produce !== idle.produce, "an evicted sensor is no longer used");
});

Deno.test("QuotaManagers: the number of sensors stays bounded if client IDs keep changing", () => {
  const quotas = managers(20);
  update(quotas, { producer_byte_rate: [forClient(null, 100)] });
  const busy = quotas.sensorsOf(null, "u", "busy", NOW_MS);
  let last = busy;
  for (let i = 1; i <= 1000; i++) {
    busy.produce!.record(1, NOW_MS + i);
    last = quotas.sensorsOf(null, "u", `c${i}`, NOW_MS + i);
    assert(quotas.produce.sensorCount <= 20);
  }
  assertStrictEquals(quotas.sensorsOf(busy, "u", "busy", NOW_MS).produce, busy.produce);
  assertStrictEquals(quotas.sensorsOf(last, "u", "c1000", NOW_MS), last);
});

Deno.test("QuotaManagers: a fetch is limited to ten windows of quota", () => {
  const quotas = managers();
  update(quotas, { consumer_byte_rate: [forClient("c", 1500)] });
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "c", NOW_MS).fetch), 15_000);
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "d", NOW_MS).fetch), Infinity);
  assertEquals(quotas.fetchBytesMax(null), Infinity);
  update(quotas, { consumer_byte_rate: [forClient("c", NaN)] });
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "c", NOW_MS).fetch), 0);
});

Deno.test("QuotaManagers: request throttling is capped at one window", () => {
  const quotas = managers();
  update(quotas, { request_percentage: [forClient("c", 1)] });
  const { request } = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertEquals(request!.record(500, NOW_MS), 1000);
});

function rates(protectedListener: string | null = null): ConnectionRates {
  const connectionRates = new ConnectionRates({ windows: WINDOWS, protectedListener }, NOW_MS);
  for (const listener of ["PLAINTEXT", "INTERNAL"]) {
    connectionRates.limitListener(listener, Infinity, NOW_MS);
  }
  return connectionRates;
}

/** Accepts consecutive connections, and returns the delay of each. */
function accept(limiter: ConnectionRates, listener: string, connections: number): number[] {
  return Array.from({ length: connections }, () => limiter.recordAccepted(listener, NOW_MS));
}

Deno.test("ConnectionRates: a listener delays connections above its rate by at most one window", () => {
  const limited = rates();
  limited.limitListener("PLAINTEXT", 1, NOW_MS);
  // Ten connections in ten windows are allowed; the eleventh makes 1.1 per second.
  assertEquals(accept(limited, "PLAINTEXT", 12), [...Array(10).fill(0), 1000, 1000]);
  assertEquals(accept(limited, "INTERNAL", 100), Array(100).fill(0));
});

Deno.test("ConnectionRates: the broker-wide limit exempts the inter-broker listener", () => {
  const limited = rates("INTERNAL");
  limited.limitNode(1);
  assertEquals(accept(limited, "INTERNAL", 100), Array(100).fill(0));
  assertEquals(accept(limited, "PLAINTEXT", 11).at(-1), 1000);
});

Deno.test("ConnectionRates: connections above a per-IP limit are rejected and not counted", () => {
  const limited = rates();
  limited.limitNode(2);
  limited.limitAddresses(new Map([["10.0.0.1", 1]]), Infinity);
  const delays = Array.from({ length: 30 }, () => {
    const delayMs = limited.recordAccepted("PLAINTEXT", NOW_MS);
    return [delayMs, limited.recordAddress("PLAINTEXT", "10.0.0.1", NOW_MS)];
  });
  assertEquals(delays, [...Array(10).fill([0, 0]), ...Array(20).fill([0, 1000])]);
  assertEquals(limited.recordAddress("PLAINTEXT", "10.0.0.2", NOW_MS), 0);
});

Deno.test("ConnectionRates: an address without a specific limit gets the default", () => {
  const limited = rates();
  limited.limitAddresses(new Map([["10.0.0.1", 1]]), 2);
  const allowed = (address: string) =>
    Array.from({ length: 50 }, () => limited.recordAddress("PLAINTEXT", address, NOW_MS))
      .filter((ms) => ms === 0).length;
  assertEquals([allowed("10.0.0.1"), allowed("10.0.0.2")], [10, 20]);
  limited.limitAddresses(new Map(), 5);
  assertEquals([allowed("10.0.0.1"), allowed("10.0.0.2")], [40, 30]);
});
