/** The object store of a history: the nodes' connections to it, and its faults. */
import type { ObjectStore, RequestObserver } from "../../../../lib/object_store/object_store.ts";
import {
  type Fault,
  MemoryStore,
  type StoreRequest,
} from "../../../../lib/object_store/testing/memory_store.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { Machine } from "../../core/machine.ts";
import type { SimulatedProcess } from "../../core/simulated_process.ts";
import type { Simulation } from "../../core/simulation.ts";

/** The maximum latency of a request or a response without a fault. */
const LATENCY_MS_MAX = 6;

/** A request that hangs or has timed out takes effect within this time, if it ever does. */
export const LATE_MS_MAX = 900;

/** The maximum duration of a period with constant faults. */
const PERIOD_MS_MAX = 1500;

/** Small pages make listings take several requests. */
const PAGE_ITEMS_MAX = 40;

const REQUEST_FAULTS = [
  "error",
  "lost response",
  "late write",
  "hang",
  "slow",
  "corrupt read",
] as const;

export const STORE_EVENTS = [...REQUEST_FAULTS, "outage"].map((kind) => `store: ${kind}`);

export class SimulatedStore {
  readonly memory: MemoryStore;
  private readonly clients = new Map<string, { id: number; process: SimulatedProcess }>();
  private faultPercent = 0;
  /** The nodes that cannot reach the store. */
  private unreachable: readonly number[] = [];

  constructor(private readonly sim: Simulation, private readonly machines: readonly Machine[]) {
    this.memory = new MemoryStore(sim.clock, new SeededRandom(sim.seed));
    this.memory.pageItemsMax = PAGE_ITEMS_MAX;
    this.memory.intercept = (request) => this.faultFor(request);
    for (const machine of machines) machine.store = this;
  }

  connect(observer: RequestObserver, nodeId: string, process: SimulatedProcess): ObjectStore {
    const name = `${this.clients.size}`;
    this.clients.set(name, { id: Number(nodeId), process });
    return this.memory.connect(observer, name);
  }

  /** Alternates between healthy periods, failing requests and outages, and then heals the store. */
  async injectFaults(isDone: () => boolean): Promise<void> {
    const { sim } = this;
    while (!isDone()) {
      this.faultPercent = sim.pick([0, 5, 15, 40]);
      const ids = sim.shuffled(this.machines).map(({ id }) => id);
      this.unreachable = sim.chance(25) ? ids.slice(sim.pick([0, 0, 2])) : [];
      sim.log(`the store fails ${this.faultPercent}%, and is down for [${this.unreachable}]`);
      await sim.sleep(sim.between(1, PERIOD_MS_MAX));
    }
    this.faultPercent = 0;
    this.unreachable = [];
    sim.log("the store heals");
  }

  private faultFor(request: StoreRequest): Fault {
    const { sim } = this;
    const { id, process } = this.clients.get(request.client)!;
    // A process that has ended sends nothing, but its earlier requests still arrive.
    if (!process.isAlive) return { failBefore: "unavailable" };
    const delayMs = sim.between(1, LATENCY_MS_MAX);
    if (this.unreachable.includes(id)) {
      sim.count("store: outage");
      return { delayMs, failBefore: "unavailable" };
    }
    const fault = { delayMs, ...sim.chance(this.faultPercent) ? this.randomFault(request) : {} };
    // A process that hangs receives the response after it resumes.
    const responseMs = sim.between(
      1,
      sim.chance(this.faultPercent / 4) ? LATE_MS_MAX : LATENCY_MS_MAX,
    );
    const holdAfter = new Promise<void>((resolve) =>
      process.schedule(fault.delayMs + responseMs, resolve)
    );
    return { ...fault, holdAfter };
  }

  private randomFault({ method, key }: StoreRequest): Fault {
    const { sim } = this;
    const kind = sim.pick(REQUEST_FAULTS);
    const isWrite = method === "PUT" || method === "DELETE";
    if (kind === "late write" ? !isWrite : kind === "corrupt read" && method !== "GET") return {};
    sim.count(`store: ${kind}`);
    sim.log(`store: ${kind} for ${method} ${key}`);
    const lateMs = sim.between(1, LATE_MS_MAX);
    const faults: Record<typeof kind, Fault> = {
      "error": { failBefore: "unavailable" },
      "lost response": { failAfter: true },
      "late write": { applyLater: lateMs },
      "hang": { delayMs: lateMs, failBefore: "unavailable" },
      "slow": { delayMs: lateMs },
      "corrupt read": { corrupt: true },
    };
    return faults[kind];
  }
}
