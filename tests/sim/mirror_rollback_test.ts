/** A rollback of a partition whose replicas have compacted different records. */
import { rollBackTopics } from "../../client/mirror/rollback.ts";
import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { LogCleaner } from "../../storage/cleaner/log_cleaner.ts";
import type { Machine } from "./core/machine.ts";
import { overrideMethod } from "./core/overrides.ts";
import { Simulation } from "./core/simulation.ts";
import { awaitCopiedOrReported, checkRolledBack } from "./workloads/mirror/checks.ts";
import { CommandRun } from "./workloads/mirror/commands.ts";
import { readEntries } from "./workloads/mirror/entries.ts";
import { Groups } from "./workloads/mirror/groups.ts";
import { runOnPair, startMirror } from "./workloads/mirror/history.ts";
import type { Pair } from "./workloads/mirror/pair.ts";
import { promoteByForce } from "./workloads/mirror/promotions.ts";
import { awaitResolved } from "./workloads/mirror/site.ts";
import { COMPACTED } from "./workloads/mirror/source_topics.ts";

const topics = [COMPACTED];
const target = { topic: COMPACTED, partition: 0 };

function startRollback(pair: Pair): CommandRun {
  const options = { topics, execute: true };
  return new CommandRun(pair, "rollback", (client, to) => rollBackTopics(client, to, options));
}

/** Writes to the topic until the leader and the followers have different records. */
async function writeUntilCompacted(pair: Pair): Promise<void> {
  const { sim, mirror } = pair;
  const writer = pair.createWriter(mirror, { name: "writer", topics, transactionVersion: null });
  await awaitResolved(sim, async () => {
    await writer.write();
    await mirror.untilReplicated(topics);
    const counts = mirror.replicasOf(target).map((each) => readEntries(each.partition.log).length);
    const { length } = readEntries(mirror.leaderOf(target)!.partition.log);
    return counts.filter((each) => each === length).length === 1
      ? null
      : "a follower equals the leader";
  });
  const groups = new Groups(mirror);
  await awaitResolved(sim, async () => await groups.commit(target) ? null : "the commit failed");
}

/** The first run is killed after it has copied the records, and before it commits the offsets. */
async function rollBackAcrossElection(pair: Pair, leader: Machine): Promise<void> {
  const { sim, source, mirror } = pair;
  const run = startRollback(pair);
  assert(await run.until(() => source.leaderOf(target)!.partition.log.logEndOffset > 0));
  run.kill();
  pair.crash(leader);
  await awaitResolved(sim, () => mirror.leaderOf(target) ? null : "no leader was elected");
  const refusal = await startRollback(pair).outcome;
  await leader.start();
  await mirror.untilReplicated(topics);
  assert(mirror.leaderOf(target)!.node !== leader.id);
  assertEquals(await startRollback(pair).outcome, null);
  await checkRolledBack(pair, topics);
  assertMatch(`${refusal}`, /start the broker that led it/);
}

for (const compacted of ["old", "new"]) {
  Deno.test(`mirror rollback: resumes after an election if only the ${compacted} leader has compacted`, async () => {
    await runOnPair(new Simulation(1, new Map()), "scripted", async (pair) => {
      await pair.start();
      await pair.sourceTopics.create(COMPACTED);
      await startMirror(pair);
      await awaitCopiedOrReported(pair);
      await promoteByForce(pair, topics);
      await pair.mirror.untilReplicated(topics);
      const { node, partition } = pair.mirror.leaderOf(target)!;
      const undo = overrideMethod(
        LogCleaner.prototype,
        (self) => self["evaluateLog"],
        (original) =>
          function (log) {
            const mayCompact = (log === partition.log) === (compacted === "old");
            return mayCompact ? original.call(this, log) : null;
          },
      )();
      try {
        await writeUntilCompacted(pair);
        await rollBackAcrossElection(pair, pair.mirror.node(node));
      } finally {
        undo();
      }
    });
  });
}
