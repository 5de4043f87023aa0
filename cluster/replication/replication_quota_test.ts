import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { alterLogDirsQuota, type QuotaSettings, ReplicationQuota } from "./replication_quota.ts";

function quotaOf(settings: Partial<QuotaSettings>) {
  const clock = new ManualClock();
  const all = { bytesPerSecond: 1000, windows: 3, windowMs: 1000, ...settings };
  return { clock, quota: new ReplicationQuota(clock, () => all), all };
}

Deno.test("ReplicationQuota: an unused quota is not exceeded, even with a rate of 0", () => {
  assertEquals(quotaOf({ bytesPerSecond: 0 }).quota.isExceeded, false);
});

Deno.test("ReplicationQuota: an unlimited quota is never exceeded", () => {
  const { quota } = quotaOf({ bytesPerSecond: Infinity });
  quota.record(1e12);
  assertEquals(quota.isExceeded, false);
});

Deno.test("ReplicationQuota: the rate is measured since the oldest window, over at least one window", () => {
  const { quota, clock } = quotaOf({});
  quota.record(1000);
  assertEquals(quota.isExceeded, false);
  quota.record(1);
  assertEquals(quota.isExceeded, true);
  clock.advance(1001);
  assertEquals(quota.isExceeded, false);
  quota.record(1000);
  assertEquals(quota.isExceeded, true);
  clock.advance(1000);
  assertEquals(quota.isExceeded, false);
});

Deno.test("ReplicationQuota: expired windows are dropped", () => {
  const { quota, clock } = quotaOf({ windows: 2 });
  quota.record(5000);
  clock.advance(1999);
  assertEquals(quota.isExceeded, true);
  clock.advance(1);
  assertEquals(quota.isExceeded, false);
});

Deno.test("alterLogDirsQuota: reads the alter.log.dirs quota configs", () => {
  const values = {
    "alter.log.dirs.replication.quota.window.num": "4",
    "alter.log.dirs.replication.quota.window.size.seconds": "2",
  };
  const config = new BrokerConfig(new Map(Object.entries(values)));
  const rest = { windows: 4, windowMs: 2000 };
  assertEquals(alterLogDirsQuota(config), { bytesPerSecond: Infinity, ...rest });
  const rate = "replica.alter.log.dirs.io.max.bytes.per.second";
  config.setDynamic(new Map(), new Map([[rate, "12"]]));
  assertEquals(alterLogDirsQuota(config), { bytesPerSecond: 12, ...rest });
});
