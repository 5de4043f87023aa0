/**
 * Several voters of a metadata quorum in one process, on virtual time, with disks in memory. What they say to
 * each other goes as Kafka's own bytes over a network that takes its time, and may be cut.
 */
import { inLaterTurn } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { Random } from "../../lib/random.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";
import { decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { Endpoint } from "../transport/member_addresses.ts";
import { DEFAULT_METADATA_LOG_CONFIG, type MetadataLogConfig } from "../log/metadata_log_config.ts";
import { RaftNode } from "../raft_node.ts";
import type { SnapshotId } from "../log/snapshot.ts";
import { answerAny } from "./answer_any.ts";
import { voterOptions } from "./test_voter.ts";

const LISTENER = "CONTROLLER";
const ELECTION_MS = 1000;
const FETCH_MS = 2000;
/** How long a member waits for an answer. */
const REQUEST_MS = 2000;
/** Time passes in steps of so much, in milliseconds. */
const STEP_MS = 2;

/** Every batch is a segment of its own, and nothing is kept that a snapshot stands for. */
const SMALL: MetadataLogConfig = {
  ...DEFAULT_METADATA_LOG_CONFIG,
  log: { ...DEFAULT_METADATA_LOG_CONFIG.log, segmentBytes: 100 },
  retentionBytes: 0,
};

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class TestMember {
  /** Of its present disk. */
  directoryId: string;
  node: RaftNode | null = null;
  /** All that the member has told as committed since it was started, what a snapshot stands for included. */
  values: string[] = [];
  readonly problems: string[] = [];
  /** The error with which the current process would have exited, or null. */
  fatalError: unknown = null;
  /** Breaks the connections that others have to it, by who has them. */
  readonly connections = new Set<{ from: TestMember; end: () => void }>();

  /** `port` identifies the machine. It differs from `id` only for a duplicate of another member. */
  constructor(readonly id: number, public files: MemoryFiles, random: Random, readonly port = id) {
    this.directoryId = randomUuid(random);
  }

  /** Where its listener for controllers would be. */
  get endpoint(): Endpoint {
    return { name: LISTENER, host: "memory", port: this.port };
  }

  get leads(): boolean {
    return this.node?.leaderAndEpoch.leaderId === this.id;
  }

  /** The end of the last batch that the member was told. */
  private told: SnapshotId | null = null;

  /** What an earlier process was told is of no concern to the next. */
  forget(): void {
    this.values = [];
    this.told = null;
    this.fatalError = null;
  }

  take(id: SnapshotId, values: readonly Uint8Array[], isSnapshot = false): void {
    if (isSnapshot) this.values = [];
    this.values.push(...values.map((value) => decoder.decode(value)));
    this.told = id;
  }

  /** Writes a snapshot of all that it was told, if that is new. */
  async snapshot(): Promise<void> {
    const writer = this.told === null ? null : this.node?.createSnapshot(this.told, 0);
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
  /** Directed links that carry nothing, by port: `1>2`. */
  readonly cut = new Set<string>();
  /** Whether members that do not vote ask to. */
  joins = false;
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
    member.forget();
    const options = voterOptions(member.files, this.clock, { nodeId: member.id, config: SMALL });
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
        joins: this.joins,
        requestTimeoutMs: 2000,
        clusterId: "test",
        electionTimeoutMs: ELECTION_MS,
        fetchTimeoutMs: FETCH_MS,
        fetchBytesMax: 1 << 20,
        snapshotBytesMax: 1 << 20,
        transport: {
          ask: (to, api, body) =>
            this.ask(member, this.machines[node.addressOf(to)!.port - 1], api, body),
        },
      },
    });
    node.addListener({
      handleSnapshot(id, values) {
        if (member.node === node) member.take(id, values, true);
      },
      handleCommit({ lastOffset, epoch, values }) {
        if (member.node === node) member.take({ endOffset: lastOffset + 1, epoch }, values);
      },
    });
    this.beforeStart(member, node);
    await node.start([member.endpoint]);
  }

  /** Gives a member that is down an empty disk; by mistake, it may have the name of the old one. */
  wipe(member: TestMember, keepsName = false): void {
    member.files = new MemoryFiles();
    if (!keepsName) member.directoryId = randomUuid(this.random);
  }

  /** Ends a member as a kill does, or with its machine: then what was not synced may be lost, or torn. */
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
      this.cut.add(`${port}>${other}`).add(`${other}>${port}`);
    }
  }

  [Symbol.dispose](): void {
    for (const { node } of this.machines) node?.abandon();
  }

  private reaches(from: TestMember, to: TestMember): boolean {
    return !this.cut.has(`${from.port}>${to.port}`);
  }

  private later(): Promise<void> {
    const delayMs = 0.2 + this.random.fraction() * 5;
    return new Promise((resolve) => void this.clock.schedule(delayMs, resolve));
  }

  private async ask<Q extends Fields, S extends Fields>(
    from: TestMember,
    to: TestMember,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const { max: version } = parseVersions(api.request.versions);
    const bytes = encodeBytes(api.request, version, body);
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const timer = this.clock.schedule(REQUEST_MS, () => reject(new Error("no answer in time")));
    const connection = { from, end: () => reject(new PeerGoneError(`${to.id} has gone`)) };
    to.connections.add(connection);
    this.deliver(from, to, async (node) => {
      const answer = await answerAny(node, api.key, decodeBytes(api.request, version, bytes));
      const answered = encodeBytes(api.response, version, answer as Draft<Message<S>>);
      return () => resolve(answered);
    }).catch(reject);
    try {
      return decodeBytes(api.response, version, await promise);
    } finally {
      timer.cancel();
      to.connections.delete(connection);
    }
  }

  /** Has a request answered, unless one of the ways is cut: then nothing ever comes of it. */
  private async deliver(
    from: TestMember,
    to: TestMember,
    answer: (node: RaftNode) => Promise<() => void>,
  ): Promise<void> {
    await this.later();
    if (!this.reaches(from, to)) return;
    if (to.node === null) throw new PeerGoneError(`${to.id} is down`);
    const send = await answer(to.node);
    await this.later();
    if (this.reaches(to, from)) send();
  }

  /** Lets time pass. */
  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.advance(STEP_MS);
      await new Promise<void>((resolve) => inLaterTurn(resolve));
    }
  }

  /** Lets time pass until something is so, 30 seconds at most. */
  async until(what: string, isSo: () => boolean): Promise<void> {
    for (let passed = 0; !isSo(); passed += STEP_MS) {
      if (passed > 30_000) {
        const problems = this.members.flatMap(({ id, problems }) =>
          problems.map((p) => `${id}: ${p}`)
        );
        throw new Error(`Not within 30 s: ${what}\n${problems.join("\n")}`);
      }
      await this.run(STEP_MS);
    }
  }

  get leader(): TestMember | undefined {
    return this.members.find(({ leads }) => leads);
  }

  /** Fulfils with the leader once there is one. */
  async elected(): Promise<TestMember> {
    await this.until("somebody leads", () => this.leader !== undefined);
    return this.leader!;
  }

  /** Begins to write to a member that leads; returns what becomes of it. */
  write(member: TestMember, ...values: string[]): Promise<boolean> {
    const { committed } = member.node!.append(values.map((value) => encoder.encode(value)));
    return committed.then(() => true, () => false);
  }
}
