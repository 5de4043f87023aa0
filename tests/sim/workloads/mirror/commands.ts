/** Runs the mirror's commands as processes, and interrupts them at a chosen step. */
import { ClusterClient, ConnectionError } from "../../../../client/cluster.ts";
import { openSource } from "../../../../client/mirror/source_client.ts";
import type { Socket } from "../../../../lib/net/sockets.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import { ClientProcess } from "../client/client_process.ts";
import { injectNodeFault } from "./faults.ts";
import type { Pair } from "./pair.ts";
import { awaitResolved, CLIENT_ADDRESS } from "./site.ts";

/** Each of these requests starts a step of a command. */
const CHANGE_API_KEYS: readonly number[] = [IncrementalAlterConfigs, Produce, OffsetCommit]
  .map(({ key }) => key);

/** The position of the API key's low byte in a request. */
const API_KEY_INDEX = 5;

const INTERRUPTIONS_MAX = 3;
const STEP_DELAYS_MS_MAX = [0, 10, 40, 400];

export type Command = (
  client: ClusterClient,
  source: ClusterClient,
) => Promise<{ readonly blockers: readonly unknown[] }>;

export class CommandRun {
  readonly host: ClientProcess;
  /** Resolves with null if the command succeeded, and otherwise with the reason. */
  readonly outcome: Promise<string | null>;
  private readonly killed = Promise.withResolvers<string>();
  private isDone = false;
  changesSent = 0;

  constructor(private readonly pair: Pair, readonly name: string, command: Command) {
    this.host = new ClientProcess(pair.network, name, CLIENT_ADDRESS, (each) => this.observe(each));
    this.host.log("starts");
    this.outcome = pair.sim.watch(
      Promise.race([this.run(command), this.killed.promise]).then((problem) => {
        this.isDone = true;
        this.host.log(problem === null ? "succeeded" : `failed: ${problem}`);
        return problem;
      }),
    );
  }

  private observe(socket: Socket): Socket {
    const write = (bytes: Uint8Array): Promise<number> => {
      if (CHANGE_API_KEYS.includes(bytes[API_KEY_INDEX])) this.changesSent++;
      return socket.write(bytes);
    };
    return { ...socket, write };
  }

  private async run(command: Command): Promise<string | null> {
    const { sim, source, mirror } = this.pair;
    const { process: clock, connect } = this.host;
    const runtime = { clock, connect, random: new SeededRandom(sim.between(1, 1 << 30)) };
    using client = new ClusterClient({ ...runtime, bootstrapServers: mirror.bootstrapServers });
    using sourceClient = openSource({
      ...runtime,
      source: source.bootstrapServers,
      sourceClusterId: null,
      credentials: null,
    });
    try {
      const { blockers } = await command(client, sourceClient);
      return blockers.length === 0 ? null : JSON.stringify(blockers);
    } catch (error) {
      if (error instanceof KafkaError || error instanceof ConnectionError) return `${error}`;
      throw error;
    }
  }

  /** Returns false if the command ended first. */
  async until(isReached: () => boolean): Promise<boolean> {
    while (!this.isDone && !isReached()) await this.pair.sim.sleep(1);
    return !this.isDone;
  }

  kill(): void {
    this.host.kill();
    this.killed.resolve("killed");
  }
}

/** Suspends a run, and resumes it at some step of a second one. */
async function overtake(pair: Pair, run: CommandRun, command: Command): Promise<void> {
  const step = pair.sim.between(0, 4);
  pair.sim.count(`${run.name} run concurrently`);
  run.host.process.hang();
  const second = new CommandRun(pair, `second ${run.name}`, command);
  await second.until(() => second.changesSent >= step);
  run.host.process.resume();
  await second.outcome;
}

/** Injects a fault shortly after the command's start, or after one of its changes. */
async function interrupt(pair: Pair, run: CommandRun, command: Command): Promise<void> {
  const { sim, source, mirror } = pair;
  const step = sim.pick([0, 1, 1, 1, 2, 2, sim.between(2, 6)]);
  if (!await run.until(() => run.changesSent >= step)) return;
  const faultMs = sim.nowMs + sim.between(0, sim.pick(STEP_DELAYS_MS_MAX));
  if (!await run.until(() => sim.nowMs >= faultMs)) return;
  sim.count(`${run.name} interrupted after change ${step}`);
  if (sim.chance(15)) return await overtake(pair, run, command);
  const isKilled = sim.chance(40);
  if (isKilled) run.kill();
  if (isKilled && sim.chance(50)) return;
  const isSourceUp = source.machines.every(({ isUp }) => isUp);
  await injectNodeFault(pair, isSourceUp && sim.chance(25) ? source : mirror);
}

/** Reruns a command with faults, and then without. On a healthy cluster, it must succeed. */
export async function runToSuccess(pair: Pair, name: string, command: Command): Promise<void> {
  const { sim, mirror } = pair;
  for (let remaining = sim.between(0, INTERRUPTIONS_MAX); remaining > 0; remaining--) {
    const run = new CommandRun(pair, name, command);
    await interrupt(pair, run, command);
    // A command that has succeeded must also succeed if it is repeated.
    if (await run.outcome === null && sim.chance(70)) return;
  }
  await awaitResolved(sim, () => mirror.healthProblem());
  // One run may fail, because it returns topics with an outdated seal to mirroring.
  if (await new CommandRun(pair, name, command).outcome === null) return;
  sim.count(`${name} repeated without a fault`);
  const problem = await new CommandRun(pair, name, command).outcome;
  if (problem !== null) throw new InvariantViolationError(`${name} keeps failing: ${problem}`);
}
