/** Runs unmodified `takhin/client` applications on the simulated clock and network. */
import { AsyncLocalStorage } from "node:async_hooks";
import { sleep } from "../../../../lib/async/clock.ts";
import type { Connect, Socket } from "../../../../lib/net/sockets.ts";
import { systemRandom } from "../../../../lib/random.ts";
import { type Patch, replace } from "../../../../lib/testing/patches.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { portableClock } from "../../../../sdk/runtime/clock.ts";
import { CLIENT_PORT, NODE_IDS } from "../../core/machine.ts";
import type { Host, Network } from "../../core/network.ts";
import { allOf } from "../../core/overrides.ts";
import { SimulatedProcess } from "../../core/simulated_process.ts";
import type { Simulation } from "../../core/simulation.ts";

export const BOOTSTRAP_SERVERS = NODE_IDS.map((id) => `10.0.0.${id}:${CLIENT_PORT}`).join();

const running = new AsyncLocalStorage<ClientProcess>();

/** Whether the caller is an application, and not a node. */
export const isInClientProcess = (): boolean => running.getStore() !== undefined;

export class ClientProcess implements Host {
  readonly process: SimulatedProcess;
  /** A pause extends the duration of calls, so their deadlines are then not checked. */
  pauses = 0;

  constructor(
    private readonly network: Network,
    readonly name: string,
    readonly machine: number,
    private readonly wrap: (socket: Socket) => Socket = (socket) => socket,
  ) {
    this.process = new SimulatedProcess(network.sim.clock);
  }

  /** The timers and connections that `work` creates, even indirectly, belong to this process. */
  enter<T>(work: () => T): T {
    return running.run(this, work);
  }

  readonly connect: Connect = async (options) =>
    this.wrap(await this.network.connect(this)(options));

  /** Never resolves if the process is killed. */
  sleep(ms: number): Promise<void> {
    return sleep(this.process, ms);
  }

  abortAfter(ms: number): AbortSignal {
    const controller = new AbortController();
    void this.sleep(ms).then(() => controller.abort());
    return controller.signal;
  }

  log(event: string): void {
    this.network.sim.log(`${this.name} ${event}`);
  }

  kill(): void {
    this.process.isAlive = false;
    this.network.closeSocketsOf(this);
  }
}

/** Redirects the libraries' clock, randomness and connections to the calling `ClientProcess`. */
export function simulatedRuntime(sim: Simulation): Patch {
  const random = new SeededRandom(sim.between(1, 1 << 30));
  const caller = () => running.getStore()!;
  const set = <T extends object, K extends keyof T & string>(target: T, name: K, value: T[K]) => {
    return () => replace(target, name, { value });
  };
  return allOf(
    set(portableClock, "now", () => sim.clock.now()),
    set(portableClock, "monotonic", () => sim.nowMs),
    set(portableClock, "schedule", (delayMs, run) => {
      const host = caller();
      return host.process.schedule(delayMs, () => host.enter(run));
    }),
    set(systemRandom, "bytes", (length) => random.bytes(length)),
    set(systemRandom, "fraction", () => random.fraction()),
    set(Deno as { connect: Connect }, "connect", (options) => caller().connect(options)),
  );
}
