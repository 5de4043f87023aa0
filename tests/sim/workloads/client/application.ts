/** A supervised application, and the contract that every call of the client must meet. */
import { ClientError } from "../../../../sdk/client/errors.ts";
import type { Network } from "../../core/network.ts";
import type { Simulation } from "../../core/simulation.ts";
import { BOOTSTRAP_SERVERS, ClientProcess } from "./client_process.ts";
import type { Ledger } from "./ledger.ts";
import type { RequestFaults } from "./request_faults.ts";
import type { Stall } from "./stalls.ts";

export const INPUT = "a";
export const OUTPUT = "b";
export const GROUP = "readers";

const TIMEOUTS_MS = [400, 1500, 4000];
const RESTART_MS_MAX = 300;

/** `close` may use its timeout for handlers, for the commit, and for leaving the group. */
const CLOSE_TIMEOUTS_MAX = 3;

/** The state that the applications of one history share. */
export interface World {
  readonly sim: Simulation;
  readonly network: Network;
  readonly requestFaults: RequestFaults;
  readonly stall: Stall;
  readonly input: Ledger;
  readonly output: Ledger;
  readonly protocol: "consumer" | "classic";
  readonly recreatesTopic: boolean;
  hasFaults: boolean;
  /** Whether the current consumer without a group has processed a value, or does not read its partition. */
  isAudited: (partition: number, value: string) => boolean;
}

/** A failure of the application's own code. */
export class InjectedError extends Error {}

/** One start of an application. */
export class Instance extends ClientProcess {
  readonly stopping = new AbortController();
  readonly options: { bootstrapServers: string; clientId: string; timeout: number };

  constructor(readonly world: World, readonly application: string, start: number, machine: number) {
    const name = `${application}.${start}`;
    super(
      world.network,
      name,
      machine,
      (socket) => world.requestFaults.wrap(name, socket, (ms) => this.sleep(ms)),
    );
    const timeout = world.sim.pick(TIMEOUTS_MS);
    this.options = { bootstrapServers: BOOTSTRAP_SERVERS, clientId: name, timeout };
  }

  /** Decides whether to inject a fault. */
  injects(fault: string, percent: number): boolean {
    const { sim, hasFaults } = this.world;
    if (!hasFaults || !sim.chance(percent)) return false;
    sim.count(fault);
    this.log(fault);
    return true;
  }

  /** Returns the outcome that a call reported. Rethrows an undocumented error. */
  outcomeOf(call: string, error: unknown): "failed" | "unknown" {
    if (error instanceof InjectedError) return "failed";
    if (!(error instanceof ClientError)) throw error;
    this.world.sim.count(`${call}: ${error.code}, ${error.outcome}`);
    this.log(`${call}: ${error.code}, ${error.outcome}: ${error.message}`);
    this.world.stall.onError(this.application, `${error.code}: ${error.message}`);
    return error.outcome;
  }

  /** Closing must end in time, even without a network (KAFKA-17734). */
  async close(client: { close(): Promise<void> }): Promise<void> {
    const { pauses, world: { sim } } = this;
    const timer = this.process.schedule(CLOSE_TIMEOUTS_MAX * this.options.timeout + 100, () => {
      if (pauses === this.pauses) {
        sim.fail(`${this.name}: ${client.constructor.name}.close() hangs`);
      }
    });
    await client.close().catch((error) => this.outcomeOf("close", error));
    timer.cancel();
  }
}

/** Restarts a program whenever it ends or is killed, until `stop`. */
export class Application {
  instance!: Instance;
  private ended = Promise.withResolvers<void>();
  private isStopped = false;
  private readonly supervising: Promise<void>;

  constructor(
    world: World,
    name: string,
    machine: number,
    program: (instance: Instance) => Promise<void>,
  ) {
    const { sim } = world;
    const supervise = async () => {
      for (let start = 0; !this.isStopped; start++) {
        const instance = this.instance = new Instance(world, name, start, machine);
        this.ended = Promise.withResolvers();
        instance.log(`starts with a timeout of ${instance.options.timeout} ms`);
        await Promise.race([
          sim.watch(instance.enter(() => program(instance))),
          this.ended.promise,
        ]);
        instance.log("has ended");
        await sim.sleep(sim.between(1, RESTART_MS_MAX));
      }
    };
    this.supervising = sim.watch(supervise());
  }

  kill(): void {
    this.instance.kill();
    this.ended.resolve();
  }

  /** Requests a graceful shutdown, like SIGTERM. */
  terminate(): void {
    const { instance } = this;
    instance.process.run(() => instance.enter(() => instance.stopping.abort()));
  }

  stop(): Promise<void> {
    this.isStopped = true;
    this.terminate();
    return this.supervising;
  }
}
