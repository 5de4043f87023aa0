/** A forwarder on a manual clock, and an in-memory broker whose logs and offsets a test can rewrite. */
import { setImmediate } from "node:timers/promises";
import { ClusterClient } from "../../../client/cluster.ts";
import { LATEST } from "../../../client/consumer/reader.ts";
import { assignmentBytes } from "../../../client/testing/fake_groups.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import type { PeerConnection } from "../../../peers/peer_connections.ts";
import { withDefaults } from "../../../protocol/codec/defaults.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { JoinGroup } from "../../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../../protocol/messages/12_heartbeat.ts";
import { SyncGroup } from "../../../protocol/messages/14_sync_group.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { BatchView } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { readRecords } from "../../../protocol/records/read.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import { Forwarder } from "../../../sdk/queue/delayed/forwarder.ts";
import { delayed } from "../../../sdk/queue/delayed/levels.ts";
import { delayedTopicOf } from "../../../protocol/delayed_jobs.ts";
import { CLOCK_PARTITION } from "../../../sdk/queue/delayed/topic.ts";

export const TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAQ";
const QUEUE = "jobs";
const DELAYED = delayedTopicOf(QUEUE);
const BROKER = { nodeId: 0, host: "broker", port: 1 };
const TICK_MS = 50;
const TICKS_MAX = 400;

/** Enough to join, find a position, lose it, and forward a page. */
const RUN_MS = 1_000;

/** The last version of the offset APIs and of Produce that names topics. */
const NAMED_VERSION = 9;

export class DelayedQueue implements Disposable {
  readonly clock = new ManualClock();
  /** One batch for each job of the assigned partition. */
  readonly log: BatchView[] = [];
  topicId = TOPIC_ID;
  leaderEpoch = 0;
  committed = { committedOffset: -1, committedLeaderEpoch: -1, metadata: "" };
  /** The forwarded jobs, as "a to queue" or "a to 7", and the offsets of DeleteRecords requests. */
  readonly sent: string[] = [];
  readonly purges: number[] = [];
  readonly reports: string[] = [];
  /** `queue` and `level` apply to forwarded jobs. A heartbeat fails only once. */
  readonly errors = { queue: 0, level: 0, commit: 0, heartbeat: 0, fetch: 0 };
  /** Called when the forwarder reads the broker's time. */
  onProbe = (): void => {};
  private readonly handlers = new Map<number, { max: number; respond(body: never): unknown }>();
  readonly forwarder: Forwarder;
  /** A step can sleep beyond the end of a run. */
  private step: Promise<void> | null = null;

  constructor(private readonly partition = 0) {
    this.serveTopics();
    this.serveRecords();
    this.serveGroup();
    const request = ({ key }: Api, _version: number, body: never) =>
      this.handlers.get(key)!.respond(body);
    const open = () => Promise.resolve({ isClosed: false, close() {}, request } as PeerConnection);
    this.forwarder = new Forwarder({
      queue: QUEUE,
      openCluster: () =>
        new ClusterClient({ bootstrapServers: "broker:1", clock: this.clock, open }),
      report: ({ message }) => this.reports.push(message),
    }, TOPIC_ID);
  }

  private on<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    handle: NoInfer<
      (request: Decoded<Message<Q>>) => Draft<Message<S>> | Promise<Draft<Message<S>>>
    >,
    max = parseVersions(api.request.versions).max,
  ): void {
    const respond = async (body: Draft<Message<Q>>) =>
      withDefaults(api.response, await handle(withDefaults(api.request, body)));
    this.handlers.set(api.key, { max, respond });
  }

  private serveTopics(): void {
    this.on(ApiVersions, () => ({
      apiKeys: Array.from(this.handlers, ([apiKey, { max }]) => ({ apiKey, maxVersion: max })),
    }));
    this.on(Metadata, ({ topics }) => {
      const { topicId, leaderEpoch } = this;
      const partitions = Array.from(
        { length: CLOCK_PARTITION + 1 },
        (_, partitionIndex) => ({ partitionIndex, leaderEpoch }),
      );
      return {
        brokers: [BROKER],
        topics: topics?.map(({ name }) => ({ name, topicId, partitions })),
      };
    });
    this.on(ListOffsets, ({ topics: [{ name, partitions: [{ partitionIndex, timestamp }] }] }) => {
      const offset = timestamp === LATEST ? this.log.length : 0;
      return { topics: [{ name, partitions: [{ partitionIndex, offset }] }] };
    });
    this.on(DeleteRecords, ({ topics }) => {
      this.purges.push(topics[0].partitions[0].offset);
      return { topics };
    });
  }

  private serveRecords(): void {
    this.on(InitProducerId, () => ({ producerId: 1 }));
    this.on(Produce, ({ topicData }) => ({
      responses: topicData.map(({ name, partitionData }) => ({
        name,
        partitionResponses: partitionData.map(({ index, records }) => ({
          index,
          logAppendTimeMs: this.clock.now(),
          errorCode: this.produce(name === QUEUE ? "queue" : index, new BatchView(records!)),
        })),
      })),
    }), NAMED_VERSION);
    this.on(Fetch, async ({ topics: [{ topicId, partitions: [{ fetchOffset }] }] }) => {
      await sleep(this.clock, TICK_MS);
      const highWatermark = this.log.length;
      const partition = {
        partitionIndex: this.partition,
        errorCode: fetchOffset > highWatermark ? ErrorCode.OFFSET_OUT_OF_RANGE : this.errors.fetch,
        highWatermark,
        records: Uint8Array.from(this.log.slice(fetchOffset).flatMap(({ bytes }) => [...bytes])),
      };
      return { responses: [{ topic: DELAYED, topicId, partitions: [partition] }] };
    });
  }

  private produce(target: "queue" | number, batch: BatchView): number {
    if (target === CLOCK_PARTITION) {
      this.onProbe();
      return ErrorCode.NONE;
    }
    const errorCode = target === "queue" ? this.errors.queue : this.errors.level;
    for (const { value } of errorCode === ErrorCode.NONE ? readRecords(batch) : []) {
      this.sent.push(`${value && new TextDecoder().decode(value)} to ${target}`);
    }
    return errorCode;
  }

  private serveGroup(): void {
    const { errors, partition: partitionIndex } = this;
    const topicsWith = (
      fields: object,
    ) => [{ name: DELAYED, partitions: [{ partitionIndex, ...fields }] }];
    this.on(FindCoordinator, () => ({ coordinators: [BROKER] }));
    this.on(
      JoinGroup,
      ({ protocols: [{ name }] }) => ({
        generationId: 1,
        protocolName: name,
        leader: "other",
        memberId: "m",
      }),
    );
    this.on(SyncGroup, () => ({ assignment: assignmentBytes({ [DELAYED]: [partitionIndex] }) }));
    this.on(Heartbeat, () => {
      const errorCode = errors.heartbeat;
      errors.heartbeat = ErrorCode.NONE;
      return { errorCode };
    });
    this.on(
      OffsetFetch,
      () => ({ groups: [{ groupId: DELAYED, topics: topicsWith(this.committed) }] }),
      NAMED_VERSION,
    );
    this.on(OffsetCommit, ({ topics: [{ partitions: [next] }] }) => {
      const { committedOffset, committedLeaderEpoch, committedMetadata } = next;
      if (errors.commit === ErrorCode.NONE) {
        this.committed = { committedOffset, committedLeaderEpoch, metadata: committedMetadata! };
      }
      return { topics: topicsWith({ errorCode: errors.commit }) };
    }, NAMED_VERSION);
  }

  add(text: string | null, delayMs = 0): void {
    const value = text === null ? null : new TextEncoder().encode(text);
    const { record } = delayed({ value, timestamp: this.clock.now() }, { delayMs });
    const options = { baseOffset: this.log.length, leaderEpoch: this.leaderEpoch };
    this.log.push(new BatchView(buildBatch([record], options)));
  }

  /** Advances the clock until the work has settled. */
  private async drive(work: Promise<void>): Promise<void> {
    const settled = work.then(() => true);
    for (let tick = 0; tick < TICKS_MAX; tick++) {
      if (await Promise.race([settled, setImmediate(false)])) return;
      this.clock.advance(TICK_MS);
    }
    throw new Error("the forwarder is blocked");
  }

  /** Returns the jobs that were forwarded since the last call. */
  async run(): Promise<string[]> {
    for (const endMs = this.clock.monotonic() + RUN_MS; this.clock.monotonic() < endMs;) {
      this.step ??= this.forwarder.step().finally(() => this.step = null);
      if (await Promise.race([this.step, setImmediate(true)])) this.clock.advance(TICK_MS);
    }
    return this.sent.splice(0);
  }

  /** Fails the next heartbeat, and waits until the forwarder has joined again. */
  async rejoin(errorCode: number): Promise<void> {
    this.errors.heartbeat = errorCode;
    await this.drive(sleep(this.clock, 1000));
  }

  /** Returns the offsets before which the forwarder deletes records. */
  async purge(): Promise<number[]> {
    await this.drive(this.forwarder.purge(this.forwarder.cluster));
    return this.purges.splice(0);
  }

  [Symbol.dispose](): void {
    this.forwarder.disconnect();
  }
}
