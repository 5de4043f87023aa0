import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import type { TransactionSupport } from "./add_partitions_to_txn_manager.ts";
import { type Round, verifyInRounds } from "./verification_rounds.ts";

/** Returns the time of each attempt, in milliseconds after the first, given these outcomes. */
async function attemptTimes(support: TransactionSupport, ...outcomes: Round[]): Promise<number[]> {
  const clock = new ManualClock(0);
  const times: number[] = [];
  const done = verifyInRounds(support, { config: new BrokerConfig(new Map()), clock }, () => {
    times.push(clock.now());
    return Promise.resolve(outcomes[times.length - 1] ?? outcomes.at(-1)!);
  });
  for (let ms = 0; ms < 300; ms++) {
    for (let i = 0; i < 10; i++) await Promise.resolve();
    clock.advance(1);
  }
  await done;
  return times;
}

Deno.test("verification: retries with backoff for a limited time while the previous transaction is completing", async () => {
  assertEquals(await attemptTimes("add", "busy", "busy", "final"), [0, 20, 40]);
  assertEquals(await attemptTimes("add", "busy"), [0, 20, 40, 60, 80, 100]);
});

Deno.test("verification: retries immediately if a marker arrives in the meantime", async () => {
  assertEquals(await attemptTimes("add", "outdated", "final"), [0, 0]);
  assertEquals(await attemptTimes("add", "busy", "outdated", "final"), [0, 20, 20]);
});

Deno.test("verification: makes one attempt without epoch bumps", async () => {
  for (const support of ["verify", "verifyAbortable"] as const) {
    assertEquals(await attemptTimes(support, "busy"), [0]);
    assertEquals(await attemptTimes(support, "outdated"), [0]);
  }
});
