/** A machine with a whole node on it: its disk stays, its processes come and go. */
import { JobAbortedError } from "../../../lib/async/jobs.ts";
import {
  type DiskOperation,
  FileSystemError,
  MemoryFiles,
} from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { Broker } from "../../../server/broker.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import type { World } from "./simulation.ts";
import type { DiskFailure } from "../faults/io_errors.ts";
import { Life } from "./simulated_process.ts";
import type { Host, Network } from "./network.ts";
import { SESSION_MS } from "../clients/ownership.ts";
import { delayLogLoading } from "./slow_startup.ts";

export const CLIENT_PORT = 9092;
export const CONTROLLER_PORT = 9093;
export const CLUSTER_ID = "SBPLDKBhRv-bnLLGkySCcg";

/** Clocks go wrong by up to this share, and are wrong by up to so many milliseconds. */
const DRIFT_MAX = 0.02;
const AHEAD_MS_MAX = 200;

/** Copies that acks=all needs. */
export const IN_SYNC_MIN = 2;

/** Times are shorter than Kafka's, so that short runs see all of them pass. */
const CONFIG = {
  "cluster.id": CLUSTER_ID,
  "controller.listener.names": "CONTROLLER",
  "controller.quorum.election.timeout.ms": "200",
  "controller.quorum.fetch.timeout.ms": "800",
  "controller.quorum.election.backoff.max.ms": "100",
  "controller.quorum.request.timeout.ms": "600",
  "broker.heartbeat.interval.ms": "100",
  "broker.session.timeout.ms": "4500",
  "replica.lag.time.max.ms": "500",
  "replica.fetch.wait.max.ms": "100",
  "replica.socket.timeout.ms": "400",
  "replica.fetch.backoff.ms": "50",
  "request.timeout.ms": "1000",
  "min.insync.replicas": `${IN_SYNC_MIN}`,
  "default.replication.factor": "3",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
  "group.consumer.session.timeout.ms": `${SESSION_MS}`,
  "group.consumer.min.session.timeout.ms": `${SESSION_MS}`,
  "group.consumer.heartbeat.interval.ms": "100",
  "group.consumer.min.heartbeat.interval.ms": "100",
  "group.consumer.assignment.interval.ms": "100",
  "log.cleaner.enable": "false",
} as const;

/** What changes a disk. */
const CHANGES: ReadonlySet<DiskOperation> = new Set(["make", "write", "rename", "link", "remove"]);

/** How a process ends. */
export type Ending =
  /** By a signal: what it has written stays. */
  | "killed"
  /** With its machine: what was not synced is lost, or torn. */
  | "power lost";

export interface MachineOptions {
  /** The last byte of the IP address, which is also its number in `Network` (default: the node id). */
  readonly address?: number;
  /** The value of `process.roles` (default: both roles). */
  readonly roles?: "broker,controller" | "broker" | "controller";
  /** The initial value of `Machine.config`. */
  readonly config?: Readonly<Record<string, string | null>>;
}

interface Running extends Host {
  readonly starting: Promise<Broker | null>;
  broker: Broker | null;
  readonly disk: MemoryFiles;
  readonly faults: Set<DiskFailure>;
  readonly giveUp: AbortController;
  /** Its disk fails: it may complain. */
  isFailing: boolean;
  /** Resolves when the process is gone: with its error if it exited, otherwise with null. */
  readonly killed: PromiseWithResolvers<Error | null>;
}

export class Machine {
  private running: Running | null = null;
  private readonly random: SeededRandom;
  readonly address: number;
  roles: NonNullable<MachineOptions["roles"]>;
  /** Overrides for the next start. A null value removes the key. */
  config: Record<string, string | null>;
  /** If true, the node may log errors, fail to start, or exit. Otherwise that fails the history. */
  mayExit = false;
  /** The error with which the last process exited or failed to start. Each start resets it. */
  exitError: Error | null = null;
  /** The maximum time that a start spends loading other logs, in milliseconds. */
  loadingMsMax = 0;
  /** Called before each start, while no process uses the disk. */
  beforeStart: () => void = () => {};
  /** Selects logged errors that do not fail the history. */
  isExpectedError: (line: string) => boolean = () => false;

  constructor(
    private readonly world: World,
    private readonly network: Network,
    readonly id: number,
    private readonly voters: readonly number[],
    public disk: MemoryFiles = new MemoryFiles(() => world.clock.now()),
    options: MachineOptions = {},
  ) {
    this.address = options.address ?? id;
    this.roles = options.roles ?? "broker,controller";
    this.config = { ...options.config };
    this.random = new SeededRandom(Math.imul(world.seed * 31 + this.address, 0x9e3779b1));
  }

  get isUp(): boolean {
    return this.running !== null;
  }

  /** The node, once it serves clients. */
  get broker(): Broker | null {
    return this.running?.broker ?? null;
  }

  /** Resolves when the current process is gone: with its error if it exited, otherwise with null. */
  get exited(): Promise<Error | null> {
    return this.running?.killed.promise ?? Promise.resolve(this.exitError);
  }

  /** The contents of the node's configuration file. */
  get properties(): Record<string, string> {
    const endpoint = (address: number, port: number) => `10.0.0.${address}:${port}`;
    const listeners = [
      this.roles !== "controller" && `PLAINTEXT://${endpoint(this.address, CLIENT_PORT)}`,
      this.roles !== "broker" && `CONTROLLER://${endpoint(this.address, CONTROLLER_PORT)}`,
    ];
    const voters = this.voters.map((voter) => `${voter}@${endpoint(voter, CONTROLLER_PORT)}`);
    const properties: Record<string, string | null> = {
      ...CONFIG,
      "process.roles": this.roles,
      "node.id": `${this.id}`,
      "log.dirs": "/data",
      "listeners": listeners.filter(Boolean).join(),
      "controller.quorum.voters": voters.length > 0 ? voters.join() : null,
      ...this.config,
    };
    return Object.fromEntries(
      Object.entries(properties).filter((entry): entry is [string, string] => entry[1] !== null),
    );
  }

  /** Starts the node unless it is up. Resolves with null if it exits or is killed during startup. */
  start(): Promise<Broker | null> {
    if (this.running !== null) return this.running.starting;
    this.beforeStart();
    const { world, network, id, disk, random, loadingMsMax } = this;
    const drift = (world.between(-100, 100) / 100) * DRIFT_MAX;
    const life = new Life(world.clock, drift, world.between(0, AHEAD_MS_MAX));
    if (loadingMsMax > 0 && world.chance(70)) {
      const loadingMs = world.between(0, loadingMsMax);
      const beforeMs = world.between(0, loadingMs);
      delayLogLoading(life, { beforeMs, afterMs: loadingMs - beforeMs });
    }
    const host: Host = { machine: this.address, life };
    const giveUp = new AbortController();
    const killed = Promise.withResolvers<Error | null>();
    const mayFail = () => this.mayExit || running.isFailing;
    const exit = (error: Error) => {
      if (!life.isAlive) return;
      const isAborted = giveUp.signal.aborted && error instanceof JobAbortedError;
      if (!mayFail() && !isAborted) return world.fail(`node ${id} exits: ${error.stack}`);
      world.tell(`node ${id} exits: ${error.message}`);
      world.count("exited");
      this.exitError = error;
      this.release(running, disk.copy(), error);
    };
    this.exitError = null;
    world.tell(`node ${id} starts`);
    const started = startBroker({
      config: this.properties,
      files: disk,
      clock: life,
      random,
      logger: new Reporter(
        world,
        id,
        () => life.isAlive,
        (line) => mayFail() || this.isExpectedError(line),
      ),
      listen: network.listen(host),
      connect: network.connect(host),
      lock: () => ({ release() {} }),
      signal: giveUp.signal,
    }).then((broker) => {
      if (life.isAlive) world.tell(`node ${id} serves`);
      else broker.abandon();
      broker.ended.then(exit);
      return running.broker = broker;
    }, (error) => {
      exit(error);
      return null;
    });
    const starting = Promise.race([started, killed.promise.then(() => null)]);
    const running: Running = {
      ...host,
      starting,
      broker: null,
      disk,
      faults: new Set(),
      giveUp,
      isFailing: false,
      killed,
    };
    this.running = running;
    return starting;
  }

  /** Nothing of what the process does from here on reaches a disk or another machine. */
  end(how: Ending): void {
    const { running, world, random } = this;
    if (running === null) return;
    const { disk } = running;
    world.tell(`node ${this.id} is ${how}`);
    world.count(how);
    this.release(running, how === "killed" ? disk.copy() : disk.afterPowerLoss(random), null);
  }

  /** Disconnects a process from the machine and leaves `disk` for the next one. */
  private release(running: Running, disk: MemoryFiles, error: Error | null): void {
    this.running = null;
    running.life.isAlive = false;
    this.disk = disk;
    this.network.die(running);
    running.giveUp.abort();
    running.broker?.abandon();
    running.killed.resolve(error);
  }

  /** The next process finds an empty disk. */
  wipe(): void {
    this.world.tell(`the disk of node ${this.id} is replaced`);
    this.world.count("disk replaced");
    this.disk = new MemoryFiles(() => this.world.clock.now());
  }

  /** Stops the node in order. */
  async stop(): Promise<void> {
    const { running, world } = this;
    if (running === null || running.broker === null) return;
    world.tell(`node ${this.id} stops`);
    try {
      await Promise.race([running.broker.close(), running.killed.promise]);
    } catch (error) {
      if (this.running !== running) return;
      if (!running.isFailing && !this.mayExit) throw error;
      this.exitError = error as Error;
      this.release(running, running.disk.copy(), this.exitError);
    }
    if (this.running !== running) return;
    world.tell(`node ${this.id} has stopped`);
    world.count("stopped in order");
    running.life.isAlive = false;
    this.network.die(running);
    this.disk = running.disk.copy();
    this.running = null;
    running.killed.resolve(null);
  }

  /** Kills the process in the midst of its work, at one of the next changes of its disk, until `isOver`. */
  async endAtChange(passed: number, isOver: Promise<void>): Promise<void> {
    const { running } = this;
    if (running === null) return;
    let left = passed;
    const remove = this.intercept(running, (operation) => {
      if (CHANGES.has(operation) && left-- === 0 && this.running === running) this.end("killed");
      return null;
    });
    await isOver;
    remove();
  }

  /** Nothing more can be written; a node that has no other disk ends by that. */
  async fillDisk(): Promise<void> {
    const { running, world } = this;
    if (running === null || running.broker === null) return;
    world.tell(`the disk of node ${this.id} is full`);
    world.count("disk full");
    running.isFailing = true;
    const remove = this.intercept(
      running,
      (operation, path) => operation === "write" ? new FileSystemError("ENOSPC", path) : null,
    );
    await running.killed.promise;
    remove();
  }

  /** Injects I/O errors until `isOver`. Once one has occurred, the process may log errors and exit. */
  async failIo(failure: DiskFailure, isOver: Promise<void>): Promise<void> {
    const { running } = this;
    if (running === null) return await isOver;
    const remove = this.intercept(running, (operation, path) => {
      const error = failure(operation, path);
      if (error !== null) running.isFailing = true;
      return error;
    });
    await isOver;
    remove();
  }

  /** Adds to the faults of a process's disk. Returns a function that removes the fault. */
  private intercept({ disk, faults }: Running, failure: DiskFailure): () => void {
    faults.add(failure);
    disk.failure = (operation, path) => {
      for (const fault of faults) {
        const error = fault(operation, path);
        if (error !== null) return error;
      }
      return null;
    };
    return () => void faults.delete(failure);
  }

  /** Sends SIGTERM to a node that is starting, and waits until it has shut down. */
  async abortStartup(): Promise<void> {
    const { running, world } = this;
    if (running === null) return;
    world.tell(`node ${this.id} is asked to stop during startup`);
    world.count("startup aborted");
    running.giveUp.abort();
    await running.starting;
    if (this.running === running) await this.stop();
  }

  /** The device takes its time: syncs off the event loop end once `until` fulfils. */
  async slowDisk(until: Promise<void>): Promise<void> {
    const { running, world } = this;
    if (running === null) return;
    world.tell(`the disk of node ${this.id} stalls`);
    world.count("disk stalled");
    running.disk.slowness = until;
    await until;
    running.disk.slowness = null;
  }

  hang(): void {
    this.world.tell(`node ${this.id} hangs`);
    this.running?.life.hang();
  }

  resume(): void {
    this.world.tell(`node ${this.id} goes on`);
    this.running?.life.resume();
  }
}

/** What a node tells in its log: as long as it lives, no errors. */
class Reporter extends LogRecorder {
  constructor(
    world: World,
    id: number,
    isAlive: () => boolean,
    isExpected: (line: string) => boolean,
  ) {
    super();
    const tell = (message: string, fields?: object) => {
      if (isAlive()) world.tell(`  node ${id}: ${message} ${JSON.stringify(fields ?? {})}`);
    };
    // The audit lines repeat what the admin clients report.
    this.info = (message, fields) => message === "change" || tell(message, fields);
    this.warn = tell;
    this.error = (message, fields) => {
      const line = `${message}: ${JSON.stringify(fields)}`;
      if (isExpected(line)) tell(message, fields);
      else if (isAlive()) world.fail(`node ${id}: ${line}`);
    };
  }
}
