/**
 * A metadata quorum in one process, with virtual time and in-memory disks. Messages are encoded in
 * Kafka's wire format and sent over a simulated network with latency and partitions.
 */
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { Random } from "../../lib/random.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { Endpoint } from "../transport/member_addresses.ts";
import { DEFAULT_METADATA_LOG_CONFIG, type MetadataLogConfig } from "../log/metadata_log_config.ts";
import { RaftNode } from "../raft_node.ts";
import type { SnapshotId } from "../log/snapshot.ts";
import { dispatchRequest } from "./dispatch_request.ts";
import { voterOptions } from "./test_voter.ts";

const LISTENER = "CONTROLLER";
const ELECTION_MS = 1000;
const FETCH_MS = 2000;
/** The request timeout, in milliseconds. */
const REQUEST_MS = 2000;
/** The clock step, in milliseconds. */
const STEP_MS = 2;

/** One segment per batch, and no retention of records that a snapshot covers. */
const SMALL: MetadataLogConfig = {
  ...DEFAULT_METADATA_LOG_CONFIG,
  log: { ...DEFAULT_METADATA_LOG_CONFIG.log, segmentBytes: 100 },
  retentionBytes: 0,
};

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class TestMember {
  /** The directory id of the current disk. */
  directoryId: string;
  node: RaftNode | null = null;
  /** The values delivered since the last start, including those from a snapshot. */
  values: string[] = [];
  readonly problems: string[] = [];
  /** The error with which the current process would have exited, or null. */
  fatalError: unknown = null;
  /** The incoming connections. `end` closes one. */
  readonly connections = new Set<{ from: TestMember; end: () => void }>();

  /** `port` identifies the machine. It differs from `id` only for a duplicate of another member. */
  constructor(readonly id: number, public files: MemoryFiles, random: Random, readonly port = id) {
    this.directoryId = randomUuid(random);
  }

  /** The member's controller listener. */
  get endpoint(): Endpoint {
    return { name: LISTENER, host: "memory", port: this.port };
  }

  get isLeader(): boolean {
    return this.node?.leaderAndEpoch.leaderId === this.id;
  }

  /** The end of the last delivered batch. */
  private deliveredEnd: SnapshotId | null = null;

  /** Clears the state of the previous process. */
  reset(): void {
    this.values = [];
    this.deliveredEnd = null;
    this.fatalError = null;
  }

  apply(id: SnapshotId, values: readonly Uint8Array[], isSnapshot = false): void {
    if (isSnapshot) this.values = [];
    this.values.push(...values.map((value) => decoder.decode(value)));
    this.deliveredEnd = id;
  }

  /** Writes a snapshot of all delivered values, unless it already exists. */
  async snapshot(): Promise<void> {
    const writer = this.deliveredEnd === null
      ? null
      : this.node?.createSnapshot(this.deliveredEnd, 0);
    if (!writer) return;
    for (const value of this.values) writer.append(encoder.encode(value));
    await writer.freeze();
  }
}

export class TestQuorum {
  readonly clock = new ManualClock();
  readonly members: readonly TestMember[];
  /** Additional machines that use the node id of a member. */
  private readonly duplicates: TestMember[] = [];
  /** Directed links that drop all messages, by port, such as `1>2`. */
  readonly blockedLinks = new Set<string>();
  /** `controller.quorum.auto.join.enable` */
  autoJoin = false;
  config: MetadataLogConfig = SMALL;
  /** Called before a member starts, so that a test can add listeners. */
  beforeStart: (member: TestMember, node: RaftNode) => void = () => {};

  constructor(private readonly random: Random, size = 3) {
    this.members = Array.from(
      { length: size },
      (_, i) => new TestMember(i + 1, new MemoryFiles(), random),
    );
  }

  static async started(random: Random, size?: number): Promise<TestQuorum> {
    const quorum = new TestQuorum(random, size);
    for (const member of quorum.members) await quorum.start(member);
    return quorum;
  }

  /** Returns a stopped machine with the node id of `original`, an empty disk and a different address. */
  duplicate({ id }: TestMember): TestMember {
    const port = this.machines.length + 1;
    this.duplicates.push(new TestMember(id, new MemoryFiles(), this.random, port));
    return this.duplicates.at(-1)!;
  }

  private get machines(): TestMember[] {
    return [...this.members, ...this.duplicates];
  }

  /** `advertised` is the address that the member's `controller.quorum.voters` has for its own id. */
  async start(member: TestMember, advertised: Endpoint = member.endpoint): Promise<void> {
    member.reset();
    const options = voterOptions(member.files, this.clock, {
      nodeId: member.id,
      config: this.config,
    });
    const { random } = this;
    const onFatal = (error: unknown) => {
      if (member.node === node) member.fatalError ??= error;
    };
    const node: RaftNode = member.node = new RaftNode({
      ...options,
      directoryId: member.directoryId,
      logEnvironment: {
        ...options.logEnvironment,
        random,
        onFailure: (_, error) => onFatal(error),
      },
      onFatal,
      repairSource: { snapshotValues: () => member.values.map((value) => encoder.encode(value)) },
      logger: {
        ...options.logger,
        warn: (message, fields) =>
          void member.problems.push(`${message} ${JSON.stringify(fields)}`),
        error: (message, fields) =>
          void member.problems.push(`${message} ${JSON.stringify(fields)}`),
      },
      peers: {
        voters: this.members.map(({ id, endpoint }) => ({
          id,
          ...(id === member.id ? advertised : endpoint),
        })),
        bootstrapServers: [],
        listenerName: LISTENER,
        canVote: true,
        autoJoin: this.autoJoin,
        requestTimeoutMs: 2000,
        clusterId: "test",
        electionTimeoutMs: ELECTION_MS,
        fetchTimeoutMs: FETCH_MS,
        fetchBytesMax: 1 << 20,
        snapshotBytesMax: 1 << 20,
        transport: {
          request: (to, api, body) =>
            this.sendRequest(member, this.machines[node.addressOf(to)!.port - 1], api, body),
        },
      },
    });
    node.addListener({
      handleSnapshot(id, values) {
        if (member.node === node) member.apply(id, values, true);
      },
      handleCommit({ lastOffset, epoch, values }) {
        if (member.node === node) member.apply({ endOffset: lastOffset + 1, epoch }, values);
      },
    });
    this.beforeStart(member, node);
    await node.start([member.endpoint]);
  }

  /**
   * Gives a stopped member an empty disk. `keepsDirectoryId` injects the bug of reusing the old
   * directory id.
   */
  wipe(member: TestMember, keepsDirectoryId = false): void {
    member.files = new MemoryFiles();
    if (!keepsDirectoryId) member.directoryId = randomUuid(this.random);
  }

  /** Kills a member. A power failure may also lose or tear its unsynced writes. */
  crash(member: TestMember, isPowerLoss = false): void {
    const { node, files } = member;
    member.node = null;
    member.files = isPowerLoss ? files.afterPowerLoss(this.random) : files.copy();
    node?.abandon();
    for (const connection of member.connections) {
      if (this.reaches(member, connection.from)) connection.end();
    }
  }

  /** Drops all traffic to and from a member. */
  isolate({ port }: TestMember): void {
    for (const { port: other } of this.machines) {
      this.blockedLinks.add(`${port}>${other}`).add(`${other}>${port}`);
    }
  }

  [Symbol.dispose](): void {
    for (const { node } of this.machines) node?.abandon();
  }

  private reaches(from: TestMember, to: TestMember): boolean {
    return !this.blockedLinks.has(`${from.port}>${to.port}`);
  }

  private networkDelay(): Promise<void> {
    const delayMs = 0.2 + this.random.fraction() * 5;
    return new Promise((resolve) => void this.clock.schedule(delayMs, resolve));
  }

  private async sendRequest<Q extends Fields, S extends Fields>(
    from: TestMember,
    to: TestMember,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const { max: version } = parseVersions(api.request.versions);
    const bytes = encodeBytes(api.request, version, body);
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const timer = this.clock.schedule(REQUEST_MS, () => reject(new Error("request timed out")));
    const connection = {
      from,
      end: () => reject(new PeerUnreachableError(`${to.id} disconnected`)),
    };
    to.connections.add(connection);
    this.deliver(from, to, async (node) => {
      const response = await dispatchRequest(
        node,
        api.key,
        decodeBytes(api.request, version, bytes),
      );
      const responseBytes = encodeBytes(api.response, version, response as Draft<Message<S>>);
      return () => resolve(responseBytes);
    }).catch(reject);
    try {
      return decodeBytes(api.response, version, await promise);
    } finally {
      timer.cancel();
      to.connections.delete(connection);
    }
  }

  /** Delivers a request and its response. A blocked link drops the message silently. */
  private async deliver(
    from: TestMember,
    to: TestMember,
    handle: (node: RaftNode) => Promise<() => void>,
  ): Promise<void> {
    await this.networkDelay();
    if (!this.reaches(from, to)) return;
    if (to.node === null) throw new PeerUnreachableError(`${to.id} is down`);
    const send = await handle(to.node);
    await this.networkDelay();
    if (this.reaches(to, from)) send();
  }

  /** Advances virtual time. */
  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.advance(STEP_MS);
      await new Promise<void>((resolve) => inNextIteration(resolve));
    }
  }

  /** Advances virtual time until a condition holds, for at most 30 seconds. */
  async until(description: string, condition: () => boolean): Promise<void> {
    for (let passed = 0; !condition(); passed += STEP_MS) {
      if (passed > 30_000) {
        const problems = this.members.flatMap(({ id, problems }) =>
          problems.map((p) => `${id}: ${p}`)
        );
        throw new Error(
          `Timed out after 30 s waiting until ${description}\n${problems.join("\n")}`,
        );
      }
      await this.run(STEP_MS);
    }
  }

  get leader(): TestMember | undefined {
    return this.members.find(({ isLeader }) => isLeader);
  }

  /** Resolves to the leader once one is elected. */
  async elected(): Promise<TestMember> {
    await this.until("a leader is elected", () => this.leader !== undefined);
    return this.leader!;
  }

  /** Appends to the leader. Resolves to whether the records were acknowledged. */
  write(member: TestMember, ...values: string[]): Promise<boolean> {
    const { committed } = member.node!.append(values.map((value) => encoder.encode(value)));
    return committed.then(() => true, () => false);
  }
}
