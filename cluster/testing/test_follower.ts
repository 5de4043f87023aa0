/** The replica fetchers of broker 1. The test responds in place of the leader and the controller. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ResponseBuffer } from "../../peers/response_buffer.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch, type FetchRequest, FetchResponse } from "../../protocol/messages/01_fetch.ts";
import type { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import {
  type AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import type { Decoded, Draft } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { LogConfig } from "../../storage/log/log_config.ts";
import { settle } from "../../storage/testing/settle.ts";
import { TEST_TOPIC_ID } from "../../storage/testing/test_log.ts";
import { TestManager } from "../../storage/testing/test_manager.ts";
import { EMPTY_IMAGE, type PartitionImage } from "../image/metadata_image.ts";
import { Partition } from "../replicas/partition.ts";
import type { FollowerDisks } from "../replication/follower_disks.ts";
import { ReplicaFetchers, type ReplicaFetchersOptions } from "../replication/replica_fetchers.ts";
import { ReplicationThrottle } from "../replication/replication_throttle.ts";
import { requestOf } from "./test_controller.ts";
import { TestHost } from "./test_host.ts";
import { fillLog, imageOf, type LogContents, nextImage } from "./test_partition.ts";

export const LEADER_EPOCH = 5;
/** The defaults of `replica.fetch.backoff.ms` and `broker.session.timeout.ms`. */
export const BACKOFF_MS = 1000;
export const SESSION_MS = 9000;

/** Enough event loop iterations for a truncation, its fsyncs and the next request. */
const ITERATIONS = 6;

type Response = Draft<typeof FetchResponse>;
export type PartitionData = Partial<
  Decoded<typeof FetchResponse>["responses"][number]["partitions"][number]
>;

interface PendingFetch {
  readonly leader: number;
  readonly request: FetchRequest;
  /** The extension of the read timeout. */
  readonly graceMs: number;
  respond(partitions?: readonly PartitionData[], fields?: Response): void;
  fail(): void;
}

export interface ReplicaSetup extends LogContents {
  readonly topic?: string;
  readonly config?: Partial<LogConfig>;
  /** By default, broker 2 leads, and brokers 2 and 3 are the ISR. */
  readonly image?: Partial<PartitionImage>;
}

/** Returns the leader's offset for a ListOffsets timestamp, or null for an error. */
export type OffsetLookup = (timestamp: number) => number | null;

/** Overwrites a response as soon as it is released, which exposes any view that is still in use. */
class OverwrittenBuffer extends ResponseBuffer {
  constructor() {
    super();
    let spare = this["spare"];
    Object.defineProperty(this, "spare", {
      get: () => spare,
      set(buffer: typeof spare) {
        spare = buffer;
        if (buffer !== null) new Uint8Array(buffer).fill(0xff);
      },
    });
  }
}

export class TestFollower {
  readonly logs = new TestManager();
  readonly logger = new LogRecorder();
  readonly options: ReplicaFetchersOptions;
  readonly fetchers: ReplicaFetchers;
  readonly disks: FollowerDisks = {
    admitFetched: (_, records) => records,
    isStalled: () => false,
    isSuspended: () => false,
    onSuspensionChanged() {},
  };
  /** The fetches in flight, oldest first. */
  readonly fetches: PendingFetch[] = [];
  /** The `IsrRemoval` of each request to the controller. */
  readonly removals: number[] = [];
  rejectsRemovals = false;
  lookUp: OffsetLookup = () => null;
  listOffsetsRequests = 0;
  /** ListOffsets responses wait for this promise. */
  lookupDelay: Promise<void> | null = null;
  /** The buffers that responses were read into. */
  readonly buffers = new Set<ArrayBufferLike>();
  private readonly responses = new OverwrittenBuffer();
  private readonly partitions: Partition[] = [];
  private session: Record<number, number> = {};

  constructor(settings: Record<string, string> = {}) {
    const { clock, manager } = this.logs;
    const node = { nodeId: 1, config: new BrokerConfig(new Map(Object.entries(settings))), clock };
    manager.enableRepairs({ check() {}, leaderEpochOf: () => undefined });
    manager.onFlushed((log, end) => this.partitions[log.partition.partition].onFlushed(end));
    manager.onOffline((log) => this.partitions[log.partition.partition].notify());
    this.options = {
      ...node,
      brokerEpoch: () => 1,
      logger: this.logger,
      scheduler: new Scheduler(clock, queueMicrotask),
      logs: manager,
      followerDisks: this.disks,
      isSuspended: (partition) => this.disks.isSuspended(partition),
      throttle: new ReplicationThrottle("follower", node, () => EMPTY_IMAGE),
      alterPartition: (request) => Promise.resolve(this.alterPartition(request)),
      brokers: {
        request: (leader, { key }, body, _failFast, graceMs) =>
          (key === Fetch.key
            ? this.fetch(leader, body as never, graceMs)
            : this.listOffsets(body as never)) as never,
      },
    };
    this.fetchers = new ReplicaFetchers(this.options);
  }

  private alterPartition({ topics = [] }: Draft<typeof AlterPartitionRequest>) {
    const errorCode = this.rejectsRemovals ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE;
    const [{ topicId, partitions: requested = [] }] = topics;
    this.removals.push(...requested.map(({ leaderRecoveryState }) => leaderRecoveryState!));
    const partitions = requested.map(({ partitionIndex }) => ({ partitionIndex, errorCode }));
    return requestOf(AlterPartitionResponse, { topics: [{ topicId, partitions }] });
  }

  private fetch(leader: number, request: FetchRequest, graceMs = 0): Promise<unknown> {
    if (request.sessionEpoch === 0) this.session = {};
    for (const index of request.forgottenTopicsData[0]?.partitions ?? []) {
      delete this.session[index];
    }
    for (const each of request.topics[0]?.partitions ?? []) {
      this.session[each.partition] = each.fetchOffset;
    }
    const { promise, resolve, reject } = Promise.withResolvers();
    this.fetches.push({
      leader,
      request,
      graceMs,
      respond: (data = [], fields) => {
        const partitions = data.map((each) => ({ logStartOffset: 0, ...each }));
        const responses = [{ topicId: TEST_TOPIC_ID, partitions }];
        resolve(this.receive({ sessionId: 7, responses, ...fields }));
      },
      fail: () => reject(new Error("connection lost")),
    });
    return promise;
  }

  private receive(response: Response): Decoded<typeof FetchResponse> {
    const version = parseVersions(FetchResponse.versions).max;
    const bytes = encodeBytes(FetchResponse, version, response);
    const frame = this.responses.take(bytes.length);
    frame.set(bytes);
    this.buffers.add(frame.buffer);
    return decodeBytes(FetchResponse, version, frame);
  }

  private async listOffsets({ topics: [topic] }: Decoded<typeof ListOffsets.request>) {
    this.listOffsetsRequests++;
    await this.lookupDelay;
    const partitions = topic.partitions.map(({ partitionIndex, timestamp }) => {
      const offset = this.lookUp(timestamp);
      const errorCode = offset === null ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE;
      return { partitionIndex, errorCode, offset: offset ?? -1 };
    });
    return { topics: [{ name: topic.name, partitions }] };
  }

  /** Opens the next partition, without fetching it. */
  open(setup: ReplicaSetup = {}): Partition {
    const { topic = "topic", config, image } = setup;
    const index = this.partitions.length;
    const log = fillLog(this.logs.open(topic, index, config), setup);
    const partition = new Partition(topic, TEST_TOPIC_ID, index, log, new TestHost(1));
    const led = { replicas: [1, 2, 3], isr: [2, 3], leader: 2, leaderEpoch: LEADER_EPOCH };
    partition.applyImage(imageOf({ ...led, ...image }));
    this.partitions.push(partition);
    return partition;
  }

  /** Opens the next partition and starts fetching it. */
  async follow(setup: ReplicaSetup = {}): Promise<Partition> {
    const partition = this.open(setup);
    await this.apply(partition);
    return partition;
  }

  async apply(partition: Partition, fields: Partial<PartitionImage> = {}): Promise<void> {
    partition.applyImage(nextImage(partition, fields));
    this.fetchers.update(partition);
    await this.run();
  }

  /** Advances the clock, and runs all work that does not wait for it or for a fetch. */
  async run(ms = 0): Promise<void> {
    this.logs.clock.advance(ms);
    for (let i = 0; i < ITERATIONS; i++) {
      await settle();
      this.logs.clock.advance(0);
      this.logs.endIteration();
    }
  }

  /** Completes the latest fetch with this data, and any earlier one without data. */
  async respond(...partitions: PartitionData[]): Promise<void> {
    while (this.fetches.length > 1) this.fetches.shift()!.respond();
    this.fetches.shift()!.respond(partitions);
    await this.run();
  }

  async failFetches(): Promise<void> {
    for (const fetch of this.fetches.splice(0)) fetch.fail();
    await this.run();
  }

  /** The offsets that the leader is currently requested to serve, by partition. */
  get fetchOffsets(): Record<number, number> {
    return this.fetches.length === 0 ? {} : { ...this.session };
  }

  /** The warnings and errors so far: their `error` field, or else their message. */
  get problems(): string[] {
    return this.logger.lines.filter(({ level }) => level === "warn" || level === "error")
      .map(({ message, fields }) => String(fields.error ?? message));
  }

  get strays(): string[] {
    return this.logs.directoryNames().filter((name) => name.endsWith("-stray"));
  }
}

/** Returns a node with one partition, whose first fetch is in flight. */
export async function following(setup: ReplicaSetup = {}, settings?: Record<string, string>) {
  const node = new TestFollower(settings);
  const partition = await node.follow(setup);
  return { node, partition, log: partition.log };
}
