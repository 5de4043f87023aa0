/**
 * A fixture for step-by-step replication tests: the replica managers and fetch handlers of several
 * brokers, with a controller that the test operates. Random histories run in `tests/sim/` instead.
 */
import { alterPartition } from "../../../cluster/controller/alter_partition.ts";
import type { Decide } from "../../../cluster/controller/operation.ts";
import { requestOf, TestCluster } from "../../../cluster/testing/test_cluster.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { PeerGoneError } from "../../../peers/peer_gone.ts";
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

/** How long a request may take before its connection is given up, in milliseconds. */
const REQUEST_MS_MAX = 30_000;

/** How many turns of the event loop follow from one event, at most. */
const TURNS_MAX = 1000;

export interface ReplicaClusterOptions {
  readonly nodes?: readonly number[];
  readonly configs?: Readonly<Record<string, string>>;
  /** The rack of each node, where tests say which. */
  readonly racks?: Readonly<Record<number, string>>;
}

export class ReplicaCluster {
  readonly clock = new ManualClock();
  readonly controller: TestCluster;
  readonly nodes = new Map<number, ReplicaNode>();
  readonly logger = new LogRecorder();
  /** Has an answer wait on its way; null where it need not. */
  holdAnswer: (from: number, to: number, answer: unknown) => Promise<void> | null = () => null;
  /** Nodes that the controller has not heard for long. */
  readonly silent = new Set<number>();
  /** Links that carry nothing, as `FROM-TO`; what is sent waits until they do. */
  private readonly cuts = new Map<string, PromiseWithResolvers<void>>();
  private readonly disks = new Map<number, MemoryFiles>();

  constructor(private readonly options: ReplicaClusterOptions = {}) {
    this.controller = new TestCluster({ brokers: [] });
  }

  async startAll(): Promise<this> {
    for (const id of this.options.nodes ?? [1, 2, 3]) await this.start(id, new MemoryFiles());
    return this;
  }

  /** Starts a node on its disk, or another one, and lets it in. */
  async start(id: number, files = this.disks.get(id)!): Promise<void> {
    this.disks.set(id, files);
    const { clock, logger, options: { configs, racks } } = this;
    const brokerEpoch = this.controller.register(id, { rack: racks?.[id] ?? null });
    const links = this.linksOf(id);
    const node = new ReplicaNode({ id, brokerEpoch, files, clock, logger, links, configs });
    this.nodes.set(id, node);
    await node.start(this.controller.records);
    this.controller.heartbeat(id);
    this.inform();
  }

  /** Kills a node's process. Its connections end at once; the controller has yet to notice. */
  kill(id: number): MemoryFiles {
    this.nodes.get(id)!.kill();
    this.nodes.delete(id);
    const files = this.disks.get(id)!.copy();
    this.disks.set(id, files);
    for (const node of this.nodes.values()) node.disconnected(id);
    return files;
  }

  /** The controller takes a broker for gone. */
  fence(id: number): void {
    this.controller.fence(id);
    this.inform();
  }

  /** Has the controller decide something, and tells the nodes. */
  decide<R>(decision: Decide<R>): R {
    const response = this.controller.decide(decision);
    this.inform();
    return response;
  }

  /** Brings the metadata to all nodes that hear of it. */
  inform(): void {
    for (const node of this.nodes.values()) node.follow(this.controller.records);
  }

  createTopic(name: string, replicas: number[][], configs: Record<string, string> = {}): void {
    this.controller.createTopic(name, replicas, configs);
    this.inform();
  }

  /** Nothing gets from one node to the other, until it is healed. */
  cut(from: number, to: number): void {
    if (!this.cuts.has(`${from}-${to}`)) this.cuts.set(`${from}-${to}`, Promise.withResolvers());
  }

  isolate(id: number): void {
    for (const other of this.disks.keys()) {
      if (other === id) continue;
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  heal(): void {
    for (const { resolve } of this.cuts.values()) resolve();
    this.cuts.clear();
  }

  private linksOf(from: number): NodeLinks {
    return {
      ask: (to, api, body) => this.ask(from, to, api, body),
      isInSession: () => !this.silent.has(from),
      alterPartition: async (request) => {
        const node = this.nodes.get(from);
        await this.travel(from, 0);
        if (this.nodes.get(from) !== node) throw new PeerGoneError("the asker is gone");
        const version = parseVersions(AlterPartitionRequest.versions).max;
        try {
          const asked = requestOf(AlterPartitionRequest, request);
          const response = this.decide((context) => alterPartition(asked, version, context));
          return requestOf(AlterPartitionResponse, response);
        } catch (error) {
          if (!(error instanceof KafkaError)) throw error;
          return requestOf(AlterPartitionResponse, { errorCode: error.code });
        }
      },
    };
  }

  private async ask<Q extends Fields, S extends Fields>(
    from: number,
    to: number,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const { max: version } = parseVersions(api.request.versions);
    const request = requestOf(api.request, body, version) as Decoded<Message<Q>>;
    const asker = this.nodes.get(from);
    const target = this.nodes.get(to);
    if (asker === undefined || target === undefined) throw new PeerGoneError(`${to} is not there`);
    const answered = (async () => {
      await this.travel(from, to);
      const response = withBytes(await target.answer(from, api, version, request));
      await this.travel(to, from);
      await this.holdAnswer(to, from, response);
      return requestOf(api.response, response, version) as Decoded<Message<S>>;
    })();
    answered.catch(() => {}); // Whoever asks may have given it up.
    const late = Promise.withResolvers<never>();
    const timer = this.clock.schedule(REQUEST_MS_MAX, () => {
      late.reject(new PeerGoneError(`${to} does not answer`));
    });
    try {
      return await Promise.race([answered, target.gone, asker.gone, late.promise]);
    } finally {
      timer.cancel();
    }
  }

  private async travel(from: number, to: number): Promise<void> {
    await this.cuts.get(`${from}-${to}`)?.promise;
  }

  /** Lets everything come to its end that needs no time. */
  async settle(): Promise<void> {
    for (let quiet = 0, turns = 0; quiet < 2; turns++) {
      if (turns === TURNS_MAX) throw new Error("the nodes do not come to rest");
      const before = this.progress;
      this.clock.advance(0);
      for (const node of [...this.nodes.values()]) node.endTurn();
      await settle();
      quiet = this.progress === before ? quiet + 1 : 0;
    }
  }

  /** Something that changes whenever a log or what is known of it does. */
  private get progress(): string {
    const parts: unknown[] = [this.controller.records.length];
    for (const { id, logs } of this.nodes.values()) {
      for (const log of logs.manager.all) parts.push(id, log.logEndOffset, log.highWatermark);
    }
    return parts.join();
  }

  /** Lets time go by. */
  async run(ms: number, stepMs = 10): Promise<void> {
    await this.settle();
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.clock.advance(stepMs);
      await this.settle();
    }
  }
}

/** The same answer with records as bytes, as they would arrive. */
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
