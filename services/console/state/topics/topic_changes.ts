/** Changes to topics: planned, then done. */
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { ascending } from "../../../../client/availability.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { pause } from "../../../../lib/async/clock.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../../../protocol/messages/21_delete_records.ts";
import { CreatePartitions } from "../../../../protocol/messages/37_create_partitions.ts";
import type { Notice } from "../../api/common.ts";
import type {
  NewTopic,
  TopicChanged,
  TopicCreated,
  TopicDeleted,
  TopicEmptied,
  TopicPatch,
  TopicUse,
} from "../../api/topics.ts";
import type { By } from "../caller_context.ts";
import { stateOf } from "../cluster_state.ts";
import { alterConfigs, changeConfigs, configsOf } from "../configs.ts";
import { reportedLag, topicLag } from "../groups/lag.ts";
import { lowerBound } from "../partial.ts";
import { type Producers, producersOf } from "./producers.ts";
import { requireAvailable, topicOffsets } from "./topic_offsets.ts";
import { topicRows } from "./topic_rows.ts";

/** How long the controller may take, in milliseconds. */
const TIMEOUT_MS = 30_000;

/** How long this node may take to hear of what the controller has done. */
const KNOWN_MS_MAX = 5_000;
const LOOK_MS = 5;

/** Leaves the number of partitions or replicas to the broker. */
const BROKER_DEFAULT = -1;

/** Groups that are named before a topic is deleted. */
const NAMED_GROUPS_MAX = 100;

/** The topic as it is known here. Throws UNKNOWN_TOPIC_OR_PARTITION, also for who may not see it. */
export function requireTopic({ surface, asker }: Omit<By, "cluster">, name: string): TopicImage {
  const topic = surface.topics.get(name);
  if (topic !== undefined && surface.sightOf(asker, "TOPIC")(name)) return topic;
  if (topic !== undefined) {
    surface.auditOf(asker).denied("Metadata", { operation: "DESCRIBE", resource: `Topic:${name}` });
  }
  throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `There is no topic "${name}"`);
}

/** Whoever has changed a topic is to see that here, too, with what he asks for next. */
async function settled(surface: ServiceHost, isSo: () => boolean): Promise<void> {
  const { clock } = surface;
  const untilMs = clock.monotonic() + KNOWN_MS_MAX;
  while (!isSo() && clock.monotonic() < untilMs) {
    await pause(clock, LOOK_MS);
  }
}

export async function createTopic(
  { surface, cluster }: By,
  { name, partitions, replicationFactor, configs = {} }: NewTopic,
  dryRun: boolean,
): Promise<TopicCreated> {
  const set = Object.entries(configs).filter(([, value]) => value !== null);
  const answer = await cluster.ask(CreateTopics, {
    topics: [{
      name,
      numPartitions: partitions ?? BROKER_DEFAULT,
      replicationFactor: replicationFactor ?? BROKER_DEFAULT,
      configs: set.map(([name, value]) => ({ name, value })),
    }],
    timeoutMs: TIMEOUT_MS,
    validateOnly: dryRun,
  });
  const [{ errorCode, errorMessage, topicId, ...made }] = answer.topics;
  requireNoError(errorCode, errorMessage);
  if (!dryRun) await settled(surface, () => surface.topics.has(name));
  return {
    dryRun,
    warnings: [],
    name,
    id: dryRun ? null : topicId,
    partitions: made.numPartitions,
    replicationFactor: made.replicationFactor,
    configs: set.map(([name, value]) => ({ name, value: value! })),
  };
}

/** Records with keys go elsewhere once there are more partitions. */
function partitionsWarning(before: number, after: number): Notice[] {
  if (after <= before) return [];
  return [{
    code: "keysMove",
    message: `New records of a key may go to another partition than before, as there are ${after}.`,
    remedy: "Where the order of a key's records counts, let consumers finish first.",
    values: { before, after },
  }];
}

export async function changeTopic(
  by: By,
  name: string,
  { partitions: count, configs = {} }: TopicPatch,
  dryRun: boolean,
): Promise<TopicChanged> {
  const { surface, cluster } = by;
  const before = requireTopic(by, name).partitions.length;
  const after = count ?? before;
  const alter = async (validateOnly: boolean) => {
    if (after === before) return;
    const answer = await cluster.ask(CreatePartitions, {
      topics: [{ name, count: after, assignments: null }],
      timeoutMs: TIMEOUT_MS,
      validateOnly,
    });
    const [{ errorCode, errorMessage }] = answer.results;
    requireNoError(errorCode, errorMessage);
  };
  const entity = { kind: "topic", name } as const;
  // All of it is checked before the first part is done.
  await alter(true);
  const broker = surface.config;
  const changes = await changeConfigs(cluster, entity, configs, { dryRun: true, broker });
  if (!dryRun) {
    if (Object.keys(configs).length > 0) await alterConfigs(cluster, entity, configs, false);
    await alter(false);
    await settled(surface, () => (surface.topics.get(name)?.partitions.length ?? after) >= after);
  }
  return {
    dryRun,
    warnings: partitionsWarning(before, after),
    name,
    partitions: { before, after },
    configs: changes,
  };
}

/** Whoever may delete a topic need not be allowed to read it, which it takes to be told of its producers. */
function noneIfHidden(error: unknown): Producers {
  if (error instanceof KafkaError && error.errorName === "TOPIC_AUTHORIZATION_FAILED") {
    return { producers: [], unavailable: [] };
  }
  throw error;
}

function hasMembers({ state }: { readonly state: string }): boolean {
  return state !== "Empty" && state !== "Dead";
}

/** Who would miss a topic's records. */
async function useOf(by: By, topic: TopicImage): Promise<TopicUse> {
  const { surface, asker } = by;
  const state = stateOf(surface);
  const [readers, groups, offsets, { producers, unavailable }] = await Promise.all([
    state.readers.get(),
    state.groups.get(),
    topicOffsets(state.nodes, [topic]),
    producersOf(by, topic).catch(noneIfHidden),
  ]);
  const sees = surface.sightOf(asker, "GROUP");
  const own = (readers.byTopic.get(topic.name) ?? []).filter(({ groupId }) => sees(groupId));
  const named = own.map((committed) => ({
    groupId: committed.groupId,
    state: groups.byId.get(committed.groupId)?.state ?? "Empty",
    lag: reportedLag(topicLag(committed, topic, offsets.get(topic.name)!)),
  }));
  named.sort((a, b) =>
    Number(hasMembers(b)) - Number(hasMembers(a)) || (b.lag ?? -1) - (a.lag ?? -1)
  );
  const unavailablePartitions = ascending([
    ...unavailable,
    ...offsets.get(topic.name)!.unavailable,
  ]);
  const producerIds = new Set(producers.map(({ producerId }) => producerId));
  return {
    groups: named.slice(0, NAMED_GROUPS_MAX),
    groupCount: lowerBound(named.length, readers.unavailableCoordinators.length === 0),
    activeProducers: lowerBound(producerIds.size, unavailablePartitions.length === 0),
    unavailablePartitions,
    unavailableCoordinators: [...readers.unavailableCoordinators],
  };
}

function useWarnings(use: TopicUse): Notice[] {
  const { groups, activeProducers, unavailablePartitions, unavailableCoordinators } = use;
  const warnings: Notice[] = [];
  if (unavailablePartitions.length > 0 || unavailableCoordinators.length > 0) {
    warnings.push({
      code: "incompletePreview",
      message: "Some brokers are unavailable, so the topic may have more records, consumer " +
        "groups or producers than shown.",
      remedy: "Restore the brokers to get a complete preview.",
      values: {},
    });
  }
  const reading = groups.filter(hasMembers).length;
  if (reading > 0) {
    warnings.push({
      code: "isRead",
      message: reading === 1
        ? "A group with members reads it."
        : `${reading} groups with members read it.`,
      remedy: "Stop them first, if they are to go on elsewhere.",
      values: { groups: reading },
    });
  }
  if (activeProducers !== null && activeProducers > 0) {
    warnings.push({
      code: "isWritten",
      message: activeProducers === 1
        ? "A producer has written to it lately."
        : `${activeProducers} producers have written to it lately.`,
      remedy: "Stop them first; where topics are made by themselves, it would come back.",
      values: { producers: activeProducers },
    });
  }
  return warnings;
}

export async function deleteTopic(by: By, name: string, dryRun: boolean): Promise<TopicDeleted> {
  const { surface, asker, cluster } = by;
  const topic = requireTopic(by, name);
  const usedBy = await useOf(by, topic);
  const [{ partitions, unavailablePartitions, records, bytes }] = await topicRows(surface, asker, [
    topic,
  ]);
  if (!dryRun) {
    const answer = await cluster.ask(DeleteTopics, {
      topics: [{ name }],
      topicNames: [],
      timeoutMs: TIMEOUT_MS,
    });
    const [{ errorCode, errorMessage }] = answer.responses;
    requireNoError(errorCode, errorMessage);
    await settled(surface, () => surface.topics.get(name)?.id !== topic.id);
  }
  return {
    dryRun,
    warnings: useWarnings(usedBy),
    name,
    partitions,
    unavailablePartitions,
    records,
    bytes,
    usedBy,
  };
}

export interface Emptying {
  readonly partitions?: readonly number[];
  readonly before?: number;
}

export async function emptyTopic(
  by: By,
  name: string,
  { partitions: chosen, before: until = Infinity }: Emptying,
  dryRun: boolean,
): Promise<TopicEmptied> {
  const { surface, cluster } = by;
  const topic = requireTopic(by, name);
  const policy = (await configsOf(cluster, { kind: "topic", name }, surface.config))
    .find((config) => config.name === "cleanup.policy")?.value ?? "delete";
  if (!policy.includes("delete")) {
    throw new KafkaError(
      "POLICY_VIOLATION",
      `${name} is compacted only (cleanup.policy=${policy}), so that its records cannot be ` +
        "deleted. Write tombstones, or set cleanup.policy to compact,delete",
    );
  }
  const offsets = (await topicOffsets(stateOf(surface).nodes, [topic])).get(name)!;
  const partitions = chosen ?? [...topic.partitions.keys()];
  requireAvailable(name, offsets, partitions);
  const moves = partitions.map((partition) => {
    const [begin, end] = [offsets.beginnings[partition]!, offsets.ends[partition]!];
    if (topic.partitions[partition] === undefined) {
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${name} has no partition ${partition}`);
    }
    return { partition, before: begin, after: Math.max(begin, Math.min(end, until)) };
  });
  const usedBy = await useOf(by, topic);
  if (!dryRun) await deleteRecords(by, topic, moves);
  return {
    dryRun,
    warnings: useWarnings(usedBy),
    name,
    partitions: moves.map(({ partition, before, after }) => ({
      partition,
      before: String(before),
      after: String(after),
    })),
    records: moves.reduce((sum, { before, after }) => sum + after - before, 0),
    usedBy,
  };
}

async function deleteRecords(
  { cluster }: By,
  { name, partitions }: TopicImage,
  moves: readonly { readonly partition: number; readonly after: number }[],
): Promise<void> {
  const byLeader = Map.groupBy(moves, ({ partition }) => partitions[partition].leader);
  await Promise.all(Array.from(byLeader.values(), async (own) => {
    const answer = await cluster.askLeader(name, own[0].partition, DeleteRecords, {
      topics: [{
        name,
        partitions: own.map(({ partition: partitionIndex, after: offset }) => ({
          partitionIndex,
          offset,
        })),
      }],
      timeoutMs: TIMEOUT_MS,
    });
    for (const { errorCode } of answer.topics.flatMap(({ partitions }) => partitions)) {
      requireNoError(errorCode);
    }
  }));
}
