/** One mirror history: copying under faults, a promotion, new writes, and a rollback. */
import { loadMirrorRules } from "../../../../broker/configs/mirror_configs.ts";
import type { Finding } from "../../../../client/mirror/cutover.ts";
import { rollBackTopics } from "../../../../client/mirror/rollback.ts";
import { writeMirrorSettings } from "../../../../client/mirror/state.ts";
import { loadMirror } from "../../../../server/mirror_host.ts";
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import {
  awaitCopiedOrReported,
  awaitOffsetsCopied,
  awaitPromotionReplicated,
  checkAcknowledged,
  checkNoOpenTransactions,
  checkOffsets,
  checkOffsetsInRange,
  checkRetained,
  checkRolledBack,
} from "./checks.ts";
import { type Command, CommandRun, runToSuccess } from "./commands.ts";
import { injectNodeFault, whileSeparated } from "./faults.ts";
import { Groups } from "./groups.ts";
import { Pair, SOURCE_CLUSTER_ID } from "./pair.ts";
import {
  loseSourceAtSeal,
  promoteAfterHiddenLoss,
  promoteAsPlanned,
  promoteByForce,
} from "./promotions.ts";
import { awaitResolved, type Site } from "./site.ts";
import { SOURCE_LOSSES, type SourceLoss } from "./source_losses.ts";
import { COMPACTED, PLAIN, TOPICS, TRANSACTIONAL } from "./source_topics.ts";
import { verifyUnderLoad } from "./verification.ts";
import type { Writer } from "./writer.ts";

const HISTORY_MS_MAX = 400_000;

/** This is close to the load, so the mirror catches up in many small fetches. */
const THROTTLE_BYTES_PER_SECOND = 1500;

/**
 * `outage` separates the clusters while the source deletes records. `disaster` forces a promotion
 * under load, and `lateDisaster` loses the source at the seal of a planned one. In `hiddenLoss`, the
 * source diverges at an equal length.
 */
export type MirrorScenario =
  | "migration"
  | "outage"
  | "disaster"
  | "lateDisaster"
  | "hiddenLoss"
  | SourceLoss;

/** Seeds cycle through this list. */
const SCENARIOS: readonly MirrorScenario[] = [
  "migration",
  "disaster",
  "uncleanElection",
  "outage",
  "recreateTopic",
  "disaster",
  "totalPowerLoss",
  "migration",
  "deleteTopic",
  "hiddenLoss",
  "outage",
  "lateDisaster",
];

/** Starts the writers, and the source's groups. Returns a function that stops them. */
function startLoad(pair: Pair, site: Site): () => Promise<unknown> {
  let isStopped = false;
  const isDone = (): boolean => isStopped;
  const work = ([null, 1, 2] as const).map((transactionVersion) => {
    const topics = transactionVersion === null ? [PLAIN, ...TOPICS] : [TRANSACTIONAL, COMPACTED];
    const name = `writer${transactionVersion ?? 0}`;
    return pair.createWriter(site, { name, topics, transactionVersion }).run(isDone);
  });
  if (site === pair.source) work.push(new Groups(site).run(TOPICS, isDone));
  const finished = pair.sim.watch(Promise.all(work));
  return () => {
    isStopped = true;
    return finished;
  };
}

export async function startMirror(pair: Pair, exclude: string | null = null): Promise<void> {
  const settings = {
    source: pair.source.bootstrapServers,
    sourceClusterId: SOURCE_CLUSTER_ID,
    include: null,
    exclude,
    copiesAcls: true,
    throttleBytesPerSecond: pair.sim.chance(25) ? THROTTLE_BYTES_PER_SECOND : null,
  };
  await awaitResolved(pair.sim, () =>
    new CommandRun(pair, "start", async (client) => {
      await writeMirrorSettings(client, settings, null);
      return { blockers: [] };
    }).outcome);
}

/** Faults on the two sides overlap with each other, and with changes to the source's topics. */
async function copyUnderFaults(pair: Pair): Promise<void> {
  const { sim, source, mirror, sourceTopics } = pair;
  const repeat = async (timesMax: number, work: () => Promise<void>): Promise<void> => {
    for (let times = sim.between(0, timesMax); times > 0; times--) {
      await sim.sleep(sim.between(0, 1500));
      await work();
    }
  };
  await Promise.all([
    repeat(3, () => injectNodeFault(pair, source)),
    repeat(3, () => injectNodeFault(pair, mirror)),
    repeat(2, () => verifyUnderLoad(pair)),
    repeat(4, () => sim.chance(25) ? sourceTopics.addPartition() : sourceTopics.deleteRecords()),
  ]);
  await awaitResolved(sim, () => {
    const missing = TOPICS.find((topic) => pair.stateOf(topic) === null);
    return missing === undefined ? null : `the mirror did not create ${missing}`;
  });
  await sim.sleep(sim.between(0, 1000));
}

/** Every partition must accept writes, and a late copy must not overwrite the new group offsets. */
async function usePromotedTopics(pair: Pair, writer: Writer): Promise<void> {
  const { sim, mirror } = pair;
  const groups = new Groups(mirror);
  const commits = [];
  for (const each of sim.shuffled(mirror.partitionsOf(TOPICS))) {
    const problem = `${each.topic}-${each.partition} rejects writes`;
    await awaitResolved(sim, async () => await writer.write([each]) ? null : problem);
    await sim.sleep(sim.between(0, 300));
    commits.push(await groups.commit(each));
  }
  if (sim.chance(50)) await injectNodeFault(pair, mirror);
  await checkOffsets(mirror, commits.filter((each) => each !== null));
}

/** The source deletes and compacts records that the mirror lacks. Faults then interrupt the catch-up. */
async function outlastRetention(pair: Pair): Promise<void> {
  const { sim, mirror, sourceTopics } = pair;
  await whileSeparated(pair, async () => {
    for (let deletions = sim.between(3, 7); deletions > 0; deletions--) {
      await sim.sleep(1000);
      await sourceTopics.deleteRecords();
    }
  });
  await sim.sleep(sim.between(0, sim.pick([100, 600])));
  await Promise.all([injectNodeFault(pair, mirror), verifyUnderLoad(pair)]);
}

/** Ends the source's load as the scenario requires. Returns the topics that were promoted without force. */
async function leaveSource(
  pair: Pair,
  scenario: MirrorScenario,
  stopLoad: () => Promise<unknown>,
): Promise<string[]> {
  const { sim, source, mirror, sourceTopics } = pair;
  if (scenario === "disaster") {
    // Otherwise, only the operator has lost contact, and the brokers keep fetching.
    if (sim.chance(60)) source.machines.forEach((machine) => pair.crash(machine));
    return [];
  }
  if (scenario === "migration") await sourceTopics.setConfig(PLAIN, "retention.ms", "-1");
  if (scenario === "outage") await outlastRetention(pair);
  if (scenario in SOURCE_LOSSES) {
    await awaitResolved(sim, () => source.healthProblem());
    sim.log(`loss: ${scenario}`);
    const loss = SOURCE_LOSSES[scenario as SourceLoss](pair);
    await Promise.all([loss, sim.chance(50) && injectNodeFault(pair, mirror)]);
  }
  await stopLoad();
  await source.untilReplicated(TOPICS);
  if (sim.chance(60)) await awaitCopiedOrReported(pair);
  if (pair.lossyTopics.size === 0 && sim.chance(25)) await awaitOffsetsCopied(pair);
  if (scenario === "hiddenLoss") await promoteAfterHiddenLoss(pair);
  if (scenario === "lateDisaster") {
    await loseSourceAtSeal(pair);
    return [];
  }
  return await promoteAsPlanned(pair);
}

/** Forgotten producers may write to the source beforehand, and here while the command makes the topics read-only. */
async function rollBack(
  pair: Pair,
  topics: readonly string[],
  scenario: MirrorScenario,
): Promise<void> {
  const { sim, source, mirror } = pair;
  const options = { topics, execute: true, appends: sim.chance(40) };
  const warnings: Finding[] = [];
  const loss = scenario === "totalPowerLoss"
    ? { before: await new Groups(source).read(topics), warnings }
    : undefined;
  const command: Command = async (client, to) => {
    const report = await rollBackTopics(client, to, options);
    warnings.push(...report.warnings);
    return report;
  };
  if (options.appends) {
    const transactionVersion = sim.pick([null, 1, 2] as const);
    const writer = pair.createWriter(source, { name: "stray", topics, transactionVersion });
    await writer.write();
    await writer.init();
    await source.untilReplicated(topics);
  }
  if (sim.chance(40)) {
    const transactionVersion = sim.pick([null, 1, 2] as const);
    const writer = pair.createWriter(mirror, { name: "late", topics, transactionVersion });
    await writer.init();
    const run = new CommandRun(pair, "rollback", command);
    await run.until(() => run.changesSent > 0);
    await writer.write();
    await writer.init();
    await run.outcome;
  }
  await runToSuccess(pair, "rollback", command);
  await Promise.all([source.untilReplicated(TOPICS), mirror.untilReplicated(topics)]);
  await checkRolledBack(pair, topics, loss);
}

async function runScenario(pair: Pair, scenario: MirrorScenario): Promise<void> {
  const { sim, source, mirror, sourceTopics } = pair;
  await pair.start();
  for (const topic of TOPICS) await sourceTopics.create(topic);
  if (scenario === "migration") await sourceTopics.setConfig(PLAIN, "retention.ms", "1000");
  const stopSourceLoad = startLoad(pair, source);
  // Its producer ID predates the mirror, so it may collide with one of the source's.
  const early = pair.createWriter(mirror, { name: "early", topics: [], transactionVersion: null });
  await early.init();
  const stopMirrorLoad = startLoad(pair, mirror);
  await sim.sleep(sim.between(0, 2000));
  await startMirror(pair);
  await copyUnderFaults(pair);

  const planned = await leaveSource(pair, scenario, stopSourceLoad);
  const remaining = TOPICS.filter((topic) => !planned.includes(topic));
  if (remaining.length > 0) await promoteByForce(pair, remaining);
  await awaitPromotionReplicated(pair);
  checkNoOpenTransactions(pair);
  await checkOffsetsInRange(pair);

  await usePromotedTopics(pair, early);
  await stopMirrorLoad();
  if (planned.length > 0) await rollBack(pair, planned, scenario);
  await mirror.untilReplicated(TOPICS);
  checkAcknowledged(pair, mirror, TOPICS);
  checkRetained(pair);
}

/** Returns the event log. Throws `InvariantViolationError`. */
export function simulateMirror(
  seed: number,
  counts: EventCounts = new Map(),
  scenario: MirrorScenario = SCENARIOS[(seed - 1) % SCENARIOS.length],
): Promise<string> {
  const replay = `MIRROR_SEED=${seed} MIRROR_RUNS=1 (${scenario})`;
  return runOnPair(new Simulation(seed, counts), replay, (pair) => runScenario(pair, scenario));
}

/** Like `runHistory`. The script must start the pair. */
export async function runOnPair(
  sim: Simulation,
  replay: string,
  script: (pair: Pair) => Promise<void>,
  config: Readonly<Record<string, string>> = {},
): Promise<string> {
  // An import takes real time, which would make the history depend on more than its seed.
  await Promise.all([loadMirror(), loadMirrorRules()]);
  const pair = new Pair(sim, config);
  try {
    return await runHistory(sim, replay, script(pair), HISTORY_MS_MAX);
  } finally {
    for (const machine of [...pair.source.machines, ...pair.mirror.machines]) {
      machine.crash("killed");
    }
  }
}
