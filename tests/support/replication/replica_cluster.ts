/**
 * A fixture for step-by-step replication tests: the replica managers and fetch handlers of several
 * brokers, with a controller that the test operates. Random histories run in `tests/sim/` instead.
 */
import { alterPartition } from "../../../cluster/controller/alter_partition.ts";
import type { ControllerOperation } from "../../../cluster/controller/operation.ts";
import { requestOf, TestController } from "../../../cluster/testing/test_controller.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { PeerUnreachableError } from "../../../peers/peer_unreachable_error.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../../protocol/messages/56_alter_partition.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import { settle } from "../../../storage/testing/settle.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { type NodeLinks, ReplicaNode } from "./replica_node.ts";

/** The request timeout, in milliseconds. */
const REQUEST_MS_MAX = 30_000;

/** The maximum number of event loop iterations that one event may cause. */
const ITERATIONS_MAX = 1000;

export interface ReplicaClusterOptions {
  readonly nodes?: readonly number[];
  readonly configs?: Readonly<Record<string, string>>;
  /** The rack of each node, if it has one. */
  readonly racks?: Readonly<Record<number, string>>;
}

export class ReplicaCluster {
  readonly clock = new ManualClock();
  readonly controller: TestController;
  readonly nodes = new Map<number, ReplicaNode>();
  readonly logger = new LogRecorder();
  /** Returns a promise that delays a response in transit, or null to deliver it immediately. */
  delayResponse: (from: number, to: number, response: unknown) => Promise<void> | null = () => null;
  /** Nodes whose broker session has expired. */
  readonly expiredSessions = new Set<number>();
  /** Partitioned links, as `FROM-TO`. Messages on them are delayed until `heal`. */
  private readonly blockedLinks = new Map<string, PromiseWithResolvers<void>>();
  private readonly disks = new Map<number, MemoryFiles>();

  constructor(private readonly options: ReplicaClusterOptions = {}) {
    this.controller = new TestController({ brokers: [] });
  }

  async startAll(): Promise<this> {
    for (const id of this.options.nodes ?? [1, 2, 3]) await this.start(id, new MemoryFiles());
    return this;
  }

  /** Starts a node on its previous disk or the given one, and unfences it. */
  async start(id: number, files = this.disks.get(id)!): Promise<void> {
    this.disks.set(id, files);
    const { clock, logger, options: { configs, racks } } = this;
    const brokerEpoch = this.controller.register(id, { rack: racks?.[id] ?? null });
    const links = this.linksOf(id);
    const node = new ReplicaNode({ id, brokerEpoch, files, clock, logger, links, configs });
    this.nodes.set(id, node);
    await node.start(this.controller.records);
    this.controller.heartbeat(id);
    this.publishMetadata();
  }

  /** Kills a node. Its connections close immediately, but the controller does not fence it yet. */
  kill(id: number): MemoryFiles {
    this.nodes.get(id)!.kill();
    this.nodes.delete(id);
    const files = this.disks.get(id)!.copy();
    this.disks.set(id, files);
    for (const node of this.nodes.values()) node.disconnected(id);
    return files;
  }

  fence(id: number): void {
    this.controller.fence(id);
    this.publishMetadata();
  }

  /** Runs a controller operation, and publishes the new metadata to the nodes. */
  submit<R>(operation: ControllerOperation<R>): R {
    const response = this.controller.submit(operation);
    this.publishMetadata();
    return response;
  }

  /** Publishes the controller's metadata to all running nodes. */
  publishMetadata(): void {
    for (const node of this.nodes.values()) node.follow(this.controller.records);
  }

  createTopic(name: string, replicas: number[][], configs: Record<string, string> = {}): void {
    this.controller.createTopic(name, replicas, configs);
    this.publishMetadata();
  }

  /** Blocks messages from one node to another until `heal`. */
  blockLink(from: number, to: number): void {
    if (!this.blockedLinks.has(`${from}-${to}`)) {
      this.blockedLinks.set(`${from}-${to}`, Promise.withResolvers());
    }
  }

  isolate(id: number): void {
    for (const other of this.disks.keys()) {
      if (other === id) continue;
      this.blockLink(id, other);
      this.blockLink(other, id);
    }
  }

  heal(): void {
    for (const { resolve } of this.blockedLinks.values()) resolve();
    this.blockedLinks.clear();
  }

  private linksOf(from: number): NodeLinks {
    return {
      request: (to, api, body) => this.request(from, to, api, body),
      isInSession: () => !this.expiredSessions.has(from),
      alterPartition: async (request) => {
        const node = this.nodes.get(from);
        await this.transmit(from, 0);
        if (this.nodes.get(from) !== node) throw new PeerUnreachableError("the sender was killed");
        const version = parseVersions(AlterPartitionRequest.versions).max;
        try {
          const decoded = requestOf(AlterPartitionRequest, request);
          const response = this.submit((context) => alterPartition(decoded, version, context));
          return requestOf(AlterPartitionResponse, response);
        } catch (error) {
          if (!(error instanceof KafkaError)) throw error;
          return requestOf(AlterPartitionResponse, { errorCode: error.code });
        }
      },
    };
  }

  private async request<Q extends Fields, S extends Fields>(
    from: number,
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const { max: version } = parseVersions(api.request.versions);
    const request = requestOf(api.request, body, version) as Decoded<Message<Q>>;
    const sender = this.nodes.get(from);
    const target = this.nodes.get(to);
    if (sender === undefined || target === undefined) {
      throw new PeerUnreachableError(`node ${to} is not running`);
    }
    const delivery = (async () => {
      await this.transmit(from, to);
      const response = withBytes(await target.handle(from, api, version, request));
      await this.transmit(to, from);
      await this.delayResponse(to, from, response);
      return requestOf(api.response, response, version) as Decoded<Message<S>>;
    })();
    delivery.catch(() => {}); // The caller may have timed out.
    const timeout = Promise.withResolvers<never>();
    const timer = this.clock.schedule(REQUEST_MS_MAX, () => {
      timeout.reject(new PeerUnreachableError(`request to node ${to} timed out`));
    });
    try {
      return await Promise.race([delivery, target.killed, sender.killed, timeout.promise]);
    } finally {
      timer.cancel();
    }
  }

  private async transmit(from: number, to: number): Promise<void> {
    await this.blockedLinks.get(`${from}-${to}`)?.promise;
  }

  /** Runs all work that can finish without advancing the clock. */
  async runUntilIdle(): Promise<void> {
    for (let quiet = 0, iterations = 0; quiet < 2; iterations++) {
      if (iterations === ITERATIONS_MAX) throw new Error("the nodes never became idle");
      const before = this.progress;
      this.clock.advance(0);
      for (const node of [...this.nodes.values()]) node.endIteration();
      await settle();
      quiet = this.progress === before ? quiet + 1 : 0;
    }
  }

  /** A fingerprint that changes with the metadata, any log end offset or any high watermark. */
  private get progress(): string {
    const parts: unknown[] = [this.controller.records.length];
    for (const { id, logs } of this.nodes.values()) {
      for (const log of logs.manager.all) parts.push(id, log.logEndOffset, log.highWatermark);
    }
    return parts.join();
  }

  /** Advances the clock by `ms` in steps, and settles after each step. */
  async run(ms: number, stepMs = 10): Promise<void> {
    await this.runUntilIdle();
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.clock.advance(stepMs);
      await this.runUntilIdle();
    }
  }
}

/** Returns a copy of a response whose record slices are bytes, as after a network transfer. */
function withBytes<T>(value: T): T {
  if (value === null || typeof value !== "object" || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return value.map(withBytes) as T;
  if ("copyTo" in value && "byteLength" in value) {
    const slice = value as unknown as {
      byteLength: number;
      copyTo(to: Uint8Array, at: number): number;
    };
    const bytes = new Uint8Array(slice.byteLength);
    return bytes.subarray(0, slice.copyTo(bytes, 0)) as T;
  }
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, withBytes(each)]),
  ) as T;
}
