/** The `records:NAME` channel, which streams a topic's records as they are produced. */
import { ascending, partitionsUnavailableError } from "../../../client/availability.ts";
import { type ClusterClient, ConnectionError } from "../../../client/cluster.ts";
import type { Record } from "../api/records.ts";
import type { Subscribe } from "../api/live.ts";
import { RecordTail, type TailChunk } from "../records/record_tail.ts";
import type { RecordView } from "../../records/record_view.ts";
import { partitionsOf, startOffsets } from "../../../client/consumer/start_offsets.ts";
import { storedBatches } from "../../../client/consumer/stored_records.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { createMaskingClient, createRecordView, topicMasks } from "../records/view_of.ts";
import { Matcher, type PatternWorker } from "../../records/scan/matcher.ts";
import { getSearches } from "../search/searches.ts";
import { getClusterState } from "../state/cluster_state.ts";
import { topicOffsets } from "../state/topics/topic_offsets.ts";
import type { Channel, ChannelContext } from "./channel.ts";

/** The approximate size of a message. A single record may exceed it. */
const MESSAGE_CHARACTERS = 128 * 1024;

export class RecordsChannel implements Channel {
  private readonly client: ClusterClient;
  private readonly view: RecordView;
  private readonly matcher: Matcher;
  private readonly scheduler: Scheduler;
  private readonly worker: PatternWorker = {
    test: (tests) => getSearches(this.context.serviceHost).worker.test(tests, () => this.closed),
  };
  private tail: RecordTail | null = null;
  private closed = false;
  private unavailable: readonly number[] = [];

  /** Throws `ConditionError` if the filter is invalid. */
  constructor(
    private readonly context: ChannelContext,
    private readonly topic: string,
    private readonly request: Subscribe,
  ) {
    const { serviceHost, caller } = context;
    const { filter = {}, keyAs, valueAs } = request;
    const formats = { keyFormat: keyAs, valueFormat: valueAs };
    this.matcher = new Matcher(filter, topicMasks(serviceHost, caller, topic), formats);
    this.view = createRecordView(serviceHost, caller, topic, formats);
    this.scheduler = serviceHost.scheduler;
    this.client = createMaskingClient(serviceHost, caller);
  }

  async run(): Promise<void> {
    const { client, topic, context: { serviceHost, caller } } = this;
    const { clock } = serviceHost;
    const { partitions: requested, from = "newest", filter } = this.request;
    const partitions = await partitionsOf(client, topic, requested);
    // A start position can only be resolved by the leader, but a subscriber may resume at its own offsets.
    const resumed = typeof from === "object" && "offsets" in from ? from.offsets : {};
    this.unavailable = await this.findUnavailable(partitions);
    const unresolved = this.unavailable.filter((partition) => resumed[partition] === undefined);
    if (unresolved.length > 0) {
      await serviceHost.requireAccess(caller, topic);
      throw partitionsUnavailableError(topic, unresolved);
    }
    const offsets = await startOffsets(client, topic, partitions, from);
    // The first message tells the caller that the subscription has succeeded.
    if (!this.closed) await serviceHost.requireAccess(caller, topic);
    if (this.closed) return;
    // Send the start offsets, so that the client can resume every partition after a reconnect.
    this.send([], offsets, 0);
    const isolation = filter?.isolation;
    const take = (chunk: TailChunk) => this.take(chunk);
    const includesNewPartitions = requested === undefined;
    this.tail = new RecordTail({
      client,
      clock,
      topic,
      offsets,
      isolation,
      includesNewPartitions,
      take,
      availability: {
        check: (partitions) => this.checkAvailability(partitions),
        fetchFrom: (leader, fetch) => this.fetchFrom(leader, fetch),
      },
    });
    await this.tail.run();
  }

  private async findUnavailable(partitions: readonly number[]): Promise<number[]> {
    const { serviceHost } = this.context;
    const image = serviceHost.topics.get(this.topic);
    if (image === undefined) return [];
    const { ends } = (await topicOffsets(getClusterState(serviceHost).nodes, [image])).get(
      this.topic,
    )!;
    return ascending(partitions.filter((partition) => ends[partition] === null));
  }

  private async checkAvailability(partitions: readonly number[]): Promise<readonly number[]> {
    const unavailable = await this.findUnavailable(partitions);
    const hasChanged = unavailable.join() !== this.unavailable.join();
    this.unavailable = unavailable;
    if (hasChanged && !this.closed) this.send([], new Map(), 0);
    return unavailable;
  }

  private async fetchFrom<T>(leader: number, fetch: () => Promise<T>): Promise<T> {
    const { nodes } = getClusterState(this.context.serviceHost);
    const node = (await nodes.client.nodes()).find(({ id }) => id === leader);
    if (node === undefined) throw new ConnectionError(`broker ${leader} is fenced`);
    return await nodes.monitor.read(node, fetch);
  }

  private send(items: readonly Record[], next: ReadonlyMap<number, number>, leftOut: number): void {
    const { channel, receiver } = this.context;
    const nextOffsets = Object.fromEntries(Array.from(next, ([key, at]) => [key, String(at)]));
    receiver.send({
      type: "records",
      channel,
      items,
      next: nextOffsets,
      leftOut,
      unavailablePartitions: this.unavailable,
    });
  }

  private async take({ partition, fetched, offset, skipped: gap }: TailChunk): Promise<number> {
    const { receiver } = this.context;
    const hidesAborted = this.request.filter?.isolation === "committed";
    let next = offset;
    let skipped = gap;
    let items: Record[] = [];
    let characters = 0;
    const flush = async () => {
      this.send(items, new Map([[partition, next]]), skipped);
      skipped = characters = 0;
      items = [];
      if (receiver.hasCapacity) return;
      await receiver.ready();
    };
    for (const batch of storedBatches(fetched, offset)) {
      for (const record of batch.records) {
        if (this.closed) return next;
        if (hidesAborted && record.transaction === "aborted") continue;
        const decoded = await this.view.decode(record);
        if (await this.matcher.matchesWithoutBlocking(decoded, this.worker)) {
          // The subscription may have ended, or lost its access, while the worker was busy.
          if (this.closed) return next;
          const rendered = this.view.renderDecoded(partition, decoded);
          items.push(rendered);
          characters += (rendered.key?.data.length ?? 0) + (rendered.value?.data.length ?? 0) + 500;
          next = record.offset + 1;
          if (characters >= MESSAGE_CHARACTERS) await flush();
        }
        await this.scheduler.yieldIfDue();
      }
      next = batch.nextOffset;
    }
    if (items.length > 0 || skipped > 0) await flush();
    return next;
  }

  close(): void {
    this.closed = true;
    this.tail?.close();
    this.client.close();
  }
}
