/**
 * A whole node on a disk and a network in memory. It is killed at points that are chosen before, in the
 * midst of its work, and sometimes stopped in order; then it starts again on what it has left.
 */
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { Broker } from "../../../server/broker.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { KILL_POINTS, type KillPoint, KillPoints, type WatchedLife } from "./kill_points.ts";
import { MemoryNetwork } from "../../support/memory_network.ts";
import type { World } from "../core/simulation.ts";

export const PORT = 9092;

/** How often a point may be passed before the node is killed there. */
const PASSED_MAX = 4;
const CHANGES_PASSED_MAX = 400;

/** How long after such a point it is killed at most, in milliseconds. */
const LATER_MS_MAX = 5;

/** How long a node lives that is not killed before, in milliseconds. */
const LIFE_MS_MIN = 200;
const LIFE_MS_MAX = 2000;

/** After so long without use transactional ids expire, in milliseconds. */
export const EXPIRATION_MS = 1000;

const CONFIG = {
  "listeners": `PLAINTEXT://10.0.0.1:${PORT}`,
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "50",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "100",
  "transactional.id.expiration.ms": String(EXPIRATION_MS),
  "producer.id.expiration.ms": String(EXPIRATION_MS),
  "producer.id.expiration.check.interval.ms": "100",
  "log.cleaner.backoff.ms": "200",
} as const;

/** Where a node is to be killed. */
interface KillPlan {
  readonly point: KillPoint;
  /** How often it gets past this point before. */
  passed: number;
  /** How long after it has got there, in milliseconds; 0 for at once. */
  readonly laterMs: number;
}

/** The node from one start to its end. */
class Life implements WatchedLife {
  isAlive = true;
  private readonly end = Promise.withResolvers<MemoryFiles>();
  /** What a kill has left of the disk. */
  readonly killed = this.end.promise;

  constructor(
    private readonly world: World,
    private readonly network: MemoryNetwork,
    readonly disk: MemoryFiles,
    private readonly plan: KillPlan | null,
  ) {}

  reached(point: KillPoint): void {
    const { plan, world } = this;
    if (plan?.point !== point || plan.passed-- !== 0) return;
    const { laterMs } = plan;
    if (laterMs > 0) return void world.clock.schedule(laterMs, () => this.kill("a while after"));
    world.count(`killed after ${point}`);
    this.kill(point);
  }

  /** Nothing of what the node does from here on reaches a disk or a client. */
  kill(where: string): void {
    if (!this.isAlive) return;
    this.world.tell(`killed: ${where}`);
    this.isAlive = false;
    this.world.killedMs = this.world.nowMs;
    this.network.cut();
    this.end.resolve(this.disk.copy());
  }
}

export class SimulatedNode {
  readonly network = new MemoryNetwork();
  private readonly points: KillPoints;
  private readonly random: SeededRandom;
  private life: Life | null = null;
  private lives = 0;
  private isAbandoned = false;
  private broker: Promise<Broker> | null = null;

  constructor(
    private readonly world: World,
    /** An existing folder, for the locks: they are the system's. */
    private readonly folder: string,
    /** What the last life has left. */
    public disk: MemoryFiles,
  ) {
    this.random = new SeededRandom(world.seed);
    this.points = new KillPoints(world);
  }

  /** One life, in which the node is killed somewhere, or stopped in order once `isOver` fulfils. */
  async live(isOver: Promise<void>): Promise<void> {
    const { world } = this;
    // Chance alone would leave one out in a few runs.
    const point = KILL_POINTS[(world.seed + this.lives++) % KILL_POINTS.length];
    const passedMax = point === "any change on the disk" ? CHANGES_PASSED_MAX : PASSED_MAX;
    const passed = point === "Dead" ? 0 : world.between(0, passedMax);
    const laterMs = world.chance(70) ? 0 : world.between(1, LATER_MS_MAX);
    // It takes a while until an id expires.
    const time = point === "Dead" ? [] : [world.pause(world.between(LIFE_MS_MIN, LIFE_MS_MAX))];
    await this.liveUntil(() => Promise.race([isOver, ...time]), { point, passed, laterMs });
  }

  /** One life without a kill, in which something is done. */
  async during(work: () => Promise<void>): Promise<void> {
    await this.liveUntil(work, null);
  }

  private async liveUntil(isOver: () => Promise<void>, plan: KillPlan | null): Promise<void> {
    // A failed run would otherwise restart the node, and create its lock file during the cleanup.
    if (this.isAbandoned) throw new Error("the simulation has ended");
    const { world, disk, network, random } = this;
    const life = new Life(world, network, disk, plan);
    this.life = life;
    this.points.watch(life);
    world.count("starts");
    this.broker = startBroker({
      config: { ...CONFIG, "log.dirs": this.folder },
      files: disk,
      clock: world.clock,
      random,
      logger: new Reporter(world, life),
      listen: network.listen,
    });
    const broker = await this.broker;
    world.tell("started");
    await Promise.race([life.killed, isOver().then(() => life.isAlive ? broker.close() : null)]);
    if (life.isAlive) {
      // Everything is on the device: it does not matter what becomes of the rest.
      life.isAlive = false;
      world.stoppedMs = world.nowMs;
      world.count("stopped in order");
      this.disk = disk.afterPowerLoss(random);
    } else {
      broker.abandon();
      this.disk = await life.killed;
    }
  }

  /** Lets go of everything, however the run has ended. */
  async abandon(): Promise<void> {
    this.isAbandoned = true;
    this.life?.kill("in the end");
    (await this.broker)?.abandon();
  }
}

/** What a node tells in its log: as long as it lives, no errors. */
class Reporter extends LogRecorder {
  constructor(world: World, life: Life) {
    super();
    this.info = (message) => {
      if (life.isAlive && message === "log compacted") world.count(message);
    };
    this.error = (message, fields) => {
      if (life.isAlive) world.fail(`${message}: ${JSON.stringify(fields)}`);
    };
  }
}
