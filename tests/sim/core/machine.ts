/** A simulated machine that runs one real node. Its disk persists across processes. */
import { InProcessExecutor } from "../../../broker/produce/pool/in_process_executor.ts";
import { JobAbortedError } from "../../../lib/async/jobs.ts";
import type { ObjectStore, RequestObserver } from "../../../lib/object_store/object_store.ts";
import {
  type DiskOperation,
  FileSystemError,
  MemoryFiles,
} from "../../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import type { Broker } from "../../../server/broker.ts";
import { startBroker } from "../../../server/start_broker.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import type { Simulation } from "./simulation.ts";
import { SimulatedProcess } from "./simulated_process.ts";
import { chargeLeaderChanges, type LeaderChangeCost } from "./leader_change_cost.ts";
import type { Host, Network } from "./network.ts";
import { saturateDisk } from "./saturated_disk.ts";
import { delayLogLoading } from "./slow_startup.ts";

/** The nodes of a standard simulated cluster. Each is a broker and a controller. */
export const NODE_IDS = [1, 2, 3];

/** How long a batch thread may take for a job. */
const JOB_MS_MAX = 100;

export const CLIENT_PORT = 9092;
export const CONTROLLER_PORT = 9093;
export const CLUSTER_ID = "SBPLDKBhRv-bnLLGkySCcg";

/** The maximum clock drift, as a fraction, and the maximum wall-clock offset. */
const DRIFT_MAX = 0.02;
const CLOCK_OFFSET_MS_MAX = 200;

/** `min.insync.replicas` */
export const MIN_ISR = 2;

/** `group.consumer.session.timeout.ms` */
export const GROUP_SESSION_MS = 1000;

/** The timeouts are shorter than Kafka's, so that they expire within short histories. */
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
  "min.insync.replicas": `${MIN_ISR}`,
  "default.replication.factor": "3",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
  "group.consumer.session.timeout.ms": `${GROUP_SESSION_MS}`,
  "group.consumer.min.session.timeout.ms": `${GROUP_SESSION_MS}`,
  "group.consumer.heartbeat.interval.ms": "100",
  "group.consumer.min.heartbeat.interval.ms": "100",
  "group.consumer.assignment.interval.ms": "100",
  "log.cleaner.enable": "false",
} as const;

/** Overrides that turn a machine into a single node with the default configuration. */
export const STANDALONE_CONFIG: Readonly<Record<string, null>> = Object.fromEntries(
  Object.keys(CONFIG).map((key) => [key, null]),
);

/** Returns the error that a disk operation fails with, or null if it succeeds. */
export type DiskFailure = (operation: DiskOperation, path: string) => Error | null;

/** The operations that modify a disk. */
export const DISK_WRITES: ReadonlySet<DiskOperation> = new Set([
  "mkdir",
  "write",
  "rename",
  "link",
  "remove",
]);

export type CrashKind =
  /** SIGKILL: all completed writes survive. */
  | "killed"
  /** Writes that were not fsynced may be lost or torn. */
  | "power lost";

export interface MachineOptions {
  /** The last byte of the IP address, which is also its number in `Network` (default: the node id). */
  readonly address?: number;
  /** The value of `process.roles` (default: both roles). */
  readonly roles?: "broker,controller" | "broker" | "controller";
  /** Seeds the node's random IDs (default: the simulation's seed). */
  readonly seed?: number;
  /** The initial value of `Machine.config`. */
  readonly config?: Readonly<Record<string, string | null>>;
}

/** A `MemoryStore`, or a wrapper that needs to know the process of each connection. */
export interface ConnectableStore {
  connect(observer: RequestObserver, nodeId: string, process: SimulatedProcess): ObjectStore;
}

/** `line` is the message, a colon, and the fields as JSON. */
export type LogListener = (level: "info" | "warn" | "error", line: string) => void;

interface NodeProcess extends Host {
  readonly starting: Promise<Broker | null>;
  broker: Broker | null;
  readonly disk: MemoryFiles;
  readonly faults: Set<DiskFailure>;
  readonly abortController: AbortController;
  /** Whether a disk fault was injected. The node may then log errors and exit. */
  isFailing: boolean;
  /** Resolves when the process ends: with its error if it exited, otherwise with null. */
  readonly ended: PromiseWithResolvers<Error | null>;
}

export class Machine {
  private running: NodeProcess | null = null;
  private readonly random: SeededRandom;
  readonly address: number;
  roles: NonNullable<MachineOptions["roles"]>;
  /** Overrides for the next start. A null value removes the key. */
  config: Record<string, string | null>;
  /** Nodes with the same number share a kernel, as far as the next process can tell. */
  kernel: number;
  /** How often the power has failed, after which the kernel has a new boot ID. */
  private boots = 0;
  /** If true, the node may log errors, fail to start, or exit. Otherwise that fails the simulation. */
  mayExit = false;
  /** If true, the machine has left the cluster, and a fault that ends later does not restart it. */
  isRetired = false;
  /** The error with which the last process exited or failed to start. Each start resets it. */
  exitError: Error | null = null;
  /** If false, the clock of each process has no drift and no offset. */
  hasClockSkew = true;
  /** How far the wall clock is set ahead. A change takes effect immediately, and outlasts restarts. */
  clockErrorMs = 0;
  /** The maximum time that a start spends loading other logs, in milliseconds. */
  loadingMsMax = 0;
  /** The CPU time of a leader change from the next start on, or null if it takes none. */
  leaderChangeCost: LeaderChangeCost | null = null;
  /** The object store of the next start, if the config enables tiered storage. */
  store: ConnectableStore | null = null;
  /** Called before each start, while no process uses the disk. */
  beforeStart: () => void = () => {};
  /** The machine's DNS resolver. */
  resolve = (host: string): Promise<string[]> => Promise.reject(new Error(`unknown host ${host}`));
  /** Selects logged errors that do not fail the simulation. */
  isExpectedError: (line: string) => boolean = () => false;
  /** Receive the log lines of every process of this machine. */
  readonly logListeners: LogListener[] = [];

  constructor(
    private readonly sim: Simulation,
    private readonly network: Network,
    readonly id: number,
    private readonly voters: readonly number[],
    public disk: MemoryFiles = new MemoryFiles(() => sim.clock.now()),
    options: MachineOptions = {},
  ) {
    this.address = options.address ?? id;
    this.kernel = this.address;
    this.roles = options.roles ?? "broker,controller";
    this.config = { ...options.config };
    this.random = new SeededRandom(
      Math.imul((options.seed ?? sim.seed) * 31 + this.address, 0x9e3779b1),
    );
  }

  get isUp(): boolean {
    return this.running !== null;
  }

  /** Whether an I/O error has been injected into the running process. */
  get hasIoErrors(): boolean {
    return this.running?.isFailing ?? false;
  }

  /** The node, or null until it is ready. */
  get broker(): Broker | null {
    return this.running?.broker ?? null;
  }

  /** Resolves when the current process ends: with its error if it exited, otherwise with null. */
  get exited(): Promise<Error | null> {
    return this.running?.ended.promise ?? Promise.resolve(this.exitError);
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
    if (this.isRetired) return Promise.resolve(null);
    this.beforeStart();
    const { sim, network, id, disk, random } = this;
    const process = this.createProcess();
    const host: Host = { machine: this.address, process };
    const abortController = new AbortController();
    const ended = Promise.withResolvers<Error | null>();
    const mayFail = () => this.mayExit || running.isFailing;
    const exit = (error: Error) => {
      if (!process.isAlive) return;
      const isAborted = abortController.signal.aborted && error instanceof JobAbortedError;
      if (!mayFail() && !isAborted) return sim.fail(`node ${id} exited: ${error.stack}`);
      sim.log(`node ${id} exited: ${error.message}`);
      sim.count("exited");
      this.exitError = error;
      this.release(running, disk.copy(), error);
    };
    this.exitError = null;
    sim.log(`node ${id} starts`);
    const started = startBroker({
      config: this.properties,
      bootId: `${this.kernel}`.padStart(4, "0") + `${this.boots}`.padStart(8, "0"),
      files: disk,
      clock: process,
      random,
      logger: new NodeLogger(
        sim,
        this,
        () => process.isAlive,
        (line) => mayFail() || this.isExpectedError(line),
      ),
      listen: network.listen(host),
      connect: network.connect(host),
      resolve: (name) => this.resolve(name),
      lock: () => ({ release() {} }),
      batchExecutor: () =>
        new InProcessExecutor((complete) => process.schedule(sim.between(0, JOB_MS_MAX), complete)),
      objectStore: (observe) => this.store!.connect(observe, `${id}`, process),
      signal: abortController.signal,
    }).then((broker) => {
      if (process.isAlive) sim.log(`node ${id} is ready`);
      else broker.abandon();
      broker.ended.then(exit);
      return running.broker = broker;
    }, (error) => {
      exit(error);
      return null;
    });
    const starting = Promise.race([started, ended.promise.then(() => null)]);
    const running: NodeProcess = {
      ...host,
      starting,
      broker: null,
      disk,
      faults: new Set(),
      abortController,
      isFailing: false,
      ended,
    };
    this.running = running;
    return starting;
  }

  private createProcess(): SimulatedProcess {
    const { sim, hasClockSkew, loadingMsMax } = this;
    const drift = hasClockSkew ? (sim.between(-100, 100) / 100) * DRIFT_MAX : 0;
    const offsetMs = hasClockSkew ? sim.between(0, CLOCK_OFFSET_MS_MAX) : 0;
    const process = new SimulatedProcess(sim.clock, drift, offsetMs);
    process.clockErrorMs = () => this.clockErrorMs;
    if (this.leaderChangeCost !== null) chargeLeaderChanges(process, this.leaderChangeCost);
    if (loadingMsMax > 0 && sim.chance(70)) {
      const loadingMs = sim.between(0, loadingMsMax);
      const beforeMs = sim.between(0, loadingMs);
      delayLogLoading(process, { beforeMs, afterMs: loadingMs - beforeMs });
    }
    return process;
  }

  /** Ends the process immediately. Its later writes reach neither the disk nor the network. */
  crash(kind: CrashKind): void {
    const { running, sim, random } = this;
    if (running === null) return;
    const { disk } = running;
    sim.log(`node ${this.id} crashes: ${kind}`);
    sim.count(kind);
    if (kind === "power lost") this.boots++;
    this.release(running, kind === "killed" ? disk.copy() : disk.afterPowerLoss(random), null);
  }

  /** Disconnects a process from the machine and leaves `disk` for the next one. */
  private release(running: NodeProcess, disk: MemoryFiles, error: Error | null): void {
    this.running = null;
    running.process.isAlive = false;
    this.disk = disk;
    this.network.closeSocketsOf(running);
    running.abortController.abort();
    running.broker?.abandon();
    running.ended.resolve(error);
  }

  /** Drops the writes that the last process did not fsync. The machine must be down. */
  dropUnsyncedWrites(): void {
    this.boots++;
    this.disk = this.disk.afterPowerLoss(this.random);
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.sim.log(`the disk of node ${this.id} is replaced`);
    this.sim.count("disk replaced");
    this.disk = new MemoryFiles(() => this.sim.clock.now());
  }

  /** Shuts the node down gracefully. */
  async stop(): Promise<void> {
    const { running, sim } = this;
    if (running === null || running.broker === null) return;
    sim.log(`node ${this.id} stops`);
    try {
      await Promise.race([running.broker.close(), running.ended.promise]);
    } catch (error) {
      if (this.running !== running) return;
      if (!running.isFailing && !this.mayExit) throw error;
      this.exitError = error as Error;
      this.release(running, running.disk.copy(), this.exitError);
    }
    if (this.running !== running) return;
    sim.log(`node ${this.id} has stopped`);
    sim.count("stopped gracefully");
    running.process.isAlive = false;
    this.network.closeSocketsOf(running);
    this.disk = running.disk.copy();
    this.running = null;
    running.ended.resolve(null);
  }

  /** Kills the process at the disk write after the next `skips`, unless `until` resolves first. */
  async killAtDiskWrite(skips: number, until: Promise<void>): Promise<void> {
    const { running } = this;
    if (running === null) return;
    let remaining = skips;
    const remove = this.intercept(running, (operation) => {
      if (DISK_WRITES.has(operation) && remaining-- === 0 && this.running === running) {
        this.crash("killed");
      }
      return null;
    });
    await until;
    remove();
  }

  /** Fails all writes with EIO until the node exits. The disk recovers if `until` resolves before any write. */
  async failDisk(until: Promise<void>): Promise<void> {
    const { running, sim } = this;
    if (running === null || running.broker === null) return;
    sim.log(`the disk of node ${this.id} fails`);
    sim.count("disk failed");
    let hasFailed = false;
    const remove = this.intercept(running, (operation, path) => {
      if (operation !== "write") return null;
      hasFailed = true;
      running.isFailing = true;
      return new FileSystemError("EIO", path);
    });
    await Promise.race([running.ended.promise, until]);
    // A node that could not write must exit, however long that takes.
    if (hasFailed) await running.ended.promise;
    remove();
  }

  /** Injects I/O errors until `until` resolves. After one, the process may log errors and exit. */
  async failIo(failure: DiskFailure, until: Promise<void>): Promise<void> {
    const { running } = this;
    if (running === null) return await until;
    const remove = this.intercept(running, (operation, path) => {
      const error = failure(operation, path);
      if (error !== null) running.isFailing = true;
      return error;
    });
    await until;
    remove();
  }

  /** Adds to the faults of a process's disk. Returns a function that removes the fault. */
  private intercept({ disk, faults }: NodeProcess, failure: DiskFailure): () => void {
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
    const { running, sim } = this;
    if (running === null) return;
    sim.log(`node ${this.id} gets SIGTERM during startup`);
    sim.count("startup aborted");
    running.abortController.abort();
    await running.starting;
    if (this.running === running) await this.stop();
  }

  /** Empties the page cache, and stalls fsyncs, reads and bulk writers until `until` resolves. */
  async slowDisk(until: Promise<void>): Promise<void> {
    const { running, sim } = this;
    if (running === null) return;
    sim.log(`the disk of node ${this.id} stalls`);
    sim.count("disk stalled");
    running.disk.evict();
    running.disk.diskDelay = until;
    running.disk.dirtyBytesMax = 0;
    if (running.broker !== null) saturateDisk(running.broker, sim.chance(50), until);
    await until;
    running.disk.diskDelay = null;
  }

  hang(): void {
    this.sim.log(`node ${this.id} hangs`);
    this.running?.process.hang();
  }

  resume(): void {
    this.sim.log(`node ${this.id} resumes`);
    this.running?.process.resume();
  }
}

/** Copies a node's log to the event log. An unexpected error line fails the simulation. */
class NodeLogger extends LogRecorder {
  constructor(
    sim: Simulation,
    { id, logListeners }: Machine,
    isAlive: () => boolean,
    isExpected: (line: string) => boolean,
  ) {
    super();
    const log = (level: Parameters<LogListener>[0], message: string, fields: object = {}) => {
      if (!isAlive()) return;
      const json = JSON.stringify(fields);
      const line = `${message}: ${json}`;
      for (const listener of logListeners) listener(level, line);
      if (level === "error" && !isExpected(line)) sim.fail(`node ${id}: ${line}`);
      else sim.log(`  node ${id}: ${message} ${json}`);
    };
    // The audit lines repeat what the admin clients report.
    this.info = (message, fields) => message === "change" || log("info", message, fields);
    this.warn = (message, fields) => log("warn", message, fields);
    this.error = (message, fields) => log("error", message, fields);
  }
}
