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

Deno.test("managers: nothing is measured of what has no quota", () => {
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

Deno.test("managers: clients with one name share a rate, and keep it when the quota changes", () => {
  const quotas = managers();
  update(quotas, { producer_byte_rate: [forClient("c", 100)] });
  const first = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertEquals(first.produce!.record(1000, NOW_MS), 0);
  const second = quotas.sensorsOf(null, "other", "c", NOW_MS);
  assertEquals(second.produce!.record(100, NOW_MS), 1000);
  update(quotas, { producer_byte_rate: [forClient("c", 50)] });
  assertEquals(first.produce!.limit, 50);
  const again = quotas.sensorsOf(first, "u", "c", NOW_MS);
  assert(again !== first, "quotas have changed");
  assertStrictEquals(again.produce, first.produce);
  assertEquals(again.produce!.record(0, NOW_MS), 12_000);
});

Deno.test("managers: what a connection knows stays valid until something changes", () => {
  const quotas = managers();
  update(quotas, { producer_byte_rate: [forClient(null, 100)] });
  const known = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertStrictEquals(quotas.sensorsOf(known, "u", "c", NOW_MS), known);
  assert(quotas.sensorsOf(known, "u", "d", NOW_MS) !== known);
  assert(quotas.sensorsOf(known, "v", "c", NOW_MS) !== known);
});

Deno.test("managers: who did nothing for an hour is forgotten", () => {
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
  assert(renewed.produce !== idle.produce, "a forgotten sensor is not used any more");
});

Deno.test("managers: client ids that keep changing take no more than their bound", () => {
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

Deno.test("managers: one fetch may have what ten windows allow", () => {
  const quotas = managers();
  update(quotas, { consumer_byte_rate: [forClient("c", 1500)] });
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "c", NOW_MS).fetch), 15_000);
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "d", NOW_MS).fetch), Infinity);
  assertEquals(quotas.fetchBytesMax(null), Infinity);
  update(quotas, { consumer_byte_rate: [forClient("c", NaN)] });
  assertEquals(quotas.fetchBytesMax(quotas.sensorsOf(null, "u", "c", NOW_MS).fetch), 0);
});

Deno.test("managers: a request waits for one window at most", () => {
  const quotas = managers();
  update(quotas, { request_percentage: [forClient("c", 1)] });
  const { request } = quotas.sensorsOf(null, "u", "c", NOW_MS);
  assertEquals(request!.record(500, NOW_MS), 1000);
});

function rates(protectedListener: string | null = null): ConnectionRates {
  const made = new ConnectionRates({ windows: WINDOWS, protectedListener }, NOW_MS);
  for (const listener of ["PLAINTEXT", "INTERNAL"]) made.limitListener(listener, Infinity, NOW_MS);
  return made;
}

/** How long each of so many connections in a row is held back. */
function accept(of: ConnectionRates, listener: string, connections: number): number[] {
  return Array.from({ length: connections }, () => of.recordAccepted(listener, NOW_MS));
}

Deno.test("connections: a listener holds back what comes too fast, for a window at most", () => {
  const limited = rates();
  limited.limitListener("PLAINTEXT", 1, NOW_MS);
  // Ten in ten windows are allowed; the eleventh is 1.1 a second.
  assertEquals(accept(limited, "PLAINTEXT", 12), [...Array(10).fill(0), 1000, 1000]);
  assertEquals(accept(limited, "INTERNAL", 100), Array(100).fill(0));
});

Deno.test("connections: the node's limit is for all listeners but that between brokers", () => {
  const limited = rates("INTERNAL");
  limited.limitNode(1);
  assertEquals(accept(limited, "INTERNAL", 100), Array(100).fill(0));
  assertEquals(accept(limited, "PLAINTEXT", 11).at(-1), 1000);
});

Deno.test("connections: an address that comes too fast is refused, and does not count", () => {
  const limited = rates();
  limited.limitNode(2);
  limited.limitAddresses(new Map([["10.0.0.1", 1]]), Infinity);
  const refused = Array.from({ length: 30 }, () => {
    const heldMs = limited.recordAccepted("PLAINTEXT", NOW_MS);
    return [heldMs, limited.recordAddress("PLAINTEXT", "10.0.0.1", NOW_MS)];
  });
  assertEquals(refused, [...Array(10).fill([0, 0]), ...Array(20).fill([0, 1000])]);
  assertEquals(limited.recordAddress("PLAINTEXT", "10.0.0.2", NOW_MS), 0);
});

Deno.test("connections: addresses without a limit of their own have the default", () => {
  const limited = rates();
  limited.limitAddresses(new Map([["10.0.0.1", 1]]), 2);
  const allowed = (address: string) =>
    Array.from({ length: 50 }, () => limited.recordAddress("PLAINTEXT", address, NOW_MS))
      .filter((ms) => ms === 0).length;
  assertEquals([allowed("10.0.0.1"), allowed("10.0.0.2")], [10, 20]);
  limited.limitAddresses(new Map(), 5);
  assertEquals([allowed("10.0.0.1"), allowed("10.0.0.2")], [40, 30]);
});
