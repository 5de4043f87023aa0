/** Planned and forced promotions, the events that race with them, and what their success must mean. */
import { promoteTopics } from "../../../../client/mirror/promote.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import {
  awaitPromotionReplicated,
  checkAcknowledged,
  checkOffsets,
  copyProblem,
} from "./checks.ts";
import { type Command, CommandRun, runToSuccess } from "./commands.ts";
import { whileSeparated } from "./faults.ts";
import { Groups } from "./groups.ts";
import type { Pair } from "./pair.ts";
import { prepareUncleanElection, regrow } from "./source_losses.ts";
import { COMPACTED, PLAIN, TOPICS } from "./source_topics.ts";

export const PROMOTION_TIMEOUT_MS = 40_000;

/** This is enough for a promotion that should have been refused. */
const REFUSAL_TIMEOUT_MS = 6000;

const promote = (topics: readonly string[], timeoutMs = PROMOTION_TIMEOUT_MS): Command => {
  return (client, source) => promoteTopics(client, source, { topics, timeoutMs });
};

const isSealed = (pair: Pair): boolean =>
  TOPICS.some((topic) => pair.stateOf(topic)!.state === "sealed");

/** The source diverges at an equal length, and the mirror's brokers cannot notice that before the seal. */
export async function promoteAfterHiddenLoss(pair: Pair): Promise<void> {
  const elect = await prepareUncleanElection(pair);
  let outcome: Promise<unknown> | undefined;
  await whileSeparated(pair, async () => {
    await elect();
    await regrow(pair, PLAIN);
    const run = new CommandRun(pair, "promote", promote([PLAIN], REFUSAL_TIMEOUT_MS));
    await run.until(() => isSealed(pair));
    outcome = run.outcome;
  });
  await outcome;
}

/** The source disappears at the seal of a planned promotion, whose command may keep running. */
export async function loseSourceAtSeal(pair: Pair): Promise<void> {
  const run = new CommandRun(pair, "promote", promote(TOPICS));
  await run.until(() => isSealed(pair));
  for (const machine of pair.source.machines) pair.crash(machine);
  if (pair.sim.chance(50)) run.kill();
}

/** A forgotten client changes the source just after the seal, so this promotion must not succeed without that change. */
async function changeSealedSource(pair: Pair, topics: readonly string[]): Promise<void> {
  const { sim, source, sourceTopics } = pair;
  const run = new CommandRun(pair, "promote", promote(topics));
  if (await run.until(() => isSealed(pair))) {
    run.host.process.hang();
    const writer = pair.createWriter(source, { name: "late", topics, transactionVersion: null });
    await (sim.chance(75) ? writer.write() : sourceTopics.addPartition(topics));
    await source.untilReplicated(topics);
    await sim.sleep(sim.between(100, 500));
    sim.count("source changed after the seal");
    run.host.process.resume();
  }
  await run.outcome;
}

/** Promotes the topics that equal the idle source's, and returns them. */
export async function promoteAsPlanned(pair: Pair): Promise<string[]> {
  const { sim, source, mirror, lossyTopics } = pair;
  // A lagging mirror can miss a tombstone or a marker, and must then refuse the promotion.
  const isDoubtful = (topic: string): boolean =>
    lossyTopics.has(topic) || (topic === COMPACTED && copyProblem(pair, topic) !== null);
  await Promise.all(
    TOPICS.filter(isDoubtful).map((topic) =>
      new CommandRun(pair, `promote ${topic}`, promote([topic], REFUSAL_TIMEOUT_MS)).outcome
    ),
  );
  const intact = TOPICS.filter((topic) => !isDoubtful(topic));
  const pending = intact.filter((topic) => pair.stateOf(topic)!.state !== "promoted");
  if (pending.length > 0) {
    await new Groups(source).commit(sim.pick(source.partitionsOf(pending)));
    if (sim.chance(40)) await changeSealedSource(pair, pending);
    await runToSuccess(pair, "promote", promote(intact));
  }
  await Promise.all([source.untilReplicated(TOPICS), awaitPromotionReplicated(pair)]);
  const promoted = TOPICS.filter((topic) => pair.stateOf(topic)!.state === "promoted");
  for (const topic of new Set([...intact, ...promoted])) {
    const problem = promoted.includes(topic) ? copyProblem(pair, topic) : `${topic} is read-only`;
    if (problem !== null) throw new InvariantViolationError(`promote succeeded, but ${problem}`);
  }
  checkAcknowledged(pair, source, intact);
  await checkOffsets(mirror, await new Groups(source).read(intact));
  return promoted;
}

export async function promoteByForce(pair: Pair, topics: readonly string[]): Promise<void> {
  const options = { topics, isForced: true, timeoutMs: PROMOTION_TIMEOUT_MS };
  await runToSuccess(pair, "promote --force", (client) => promoteTopics(client, null, options));
  const left = topics.find((topic) => pair.stateOf(topic)!.state !== "promoted");
  if (left === undefined) return;
  throw new InvariantViolationError(`promote --force succeeded, but ${left} is read-only`);
}
