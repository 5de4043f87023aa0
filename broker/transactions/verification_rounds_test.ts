import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import type { TransactionSupport } from "./add_partitions_to_txn_manager.ts";
import { type Round, verifyInRounds } from "./verification_rounds.ts";

/** When a coordinator is asked that answers so, in milliseconds from the first time. */
async function askedAt(support: TransactionSupport, ...answers: Round[]): Promise<number[]> {
  const clock = new ManualClock(0);
  const asked: number[] = [];
  const done = verifyInRounds(support, { config: new BrokerConfig(new Map()), clock }, () => {
    asked.push(clock.now());
    return Promise.resolve(answers[asked.length - 1] ?? answers.at(-1)!);
  });
  for (let ms = 0; ms < 300; ms++) {
    for (let i = 0; i < 10; i++) await Promise.resolve();
    clock.advance(1);
  }
  await done;
  return asked;
}

Deno.test("verification: whoever's transaction before is being completed is asked about again, for a while", async () => {
  assertEquals(await askedAt("add", "busy", "busy", "final"), [0, 20, 40]);
  assertEquals(await askedAt("add", "busy"), [0, 20, 40, 60, 80, 100]);
});

Deno.test("verification: a marker that comes in between makes it another question, asked at once", async () => {
  assertEquals(await askedAt("add", "outdated", "final"), [0, 0]);
  assertEquals(await askedAt("add", "busy", "outdated", "final"), [0, 20, 20]);
});

Deno.test("verification: without an epoch for each transaction there is one question", async () => {
  for (const support of ["verify", "verifyAbortable"] as const) {
    assertEquals(await askedAt(support, "busy"), [0]);
    assertEquals(await askedAt(support, "outdated"), [0]);
  }
});
