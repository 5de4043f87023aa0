/** `mirror rollback`: returns promoted topics to the source (ADR 59). It can be rerun after an interruption at any point. */
import { forEachConcurrently } from "../../lib/async/concurrently.ts";
import { isSystemTopic } from "../../config/internal_topics.ts";
import type { MirrorState } from "../../config/mirror/model.ts";
import { isRetriable } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import { ProduceRequests } from "../producer/produce_requests.ts";
import type { SurveyedTail } from "./copy_back/resolve_commit.ts";
import { restampsRecords } from "./copy_back/source_limits.ts";
import { SourceTail } from "./copy_back/source_tail.ts";
import { rewalkTail, strayCount } from "./copy_back/tail.ts";
import {
  CLUSTER,
  filterTopics,
  type Finding,
  findingsOf,
  poll,
  readLeaders,
  selectTopics,
  STEP_TIMEOUT_MS,
  timeout,
  type Topics,
  transition,
  unstableTopics,
} from "./cutover.ts";
import { commitInSource, hasLaterRecords, missingRecords } from "./rollback_groups.ts";
import { blockOnError, planRollback, type RollbackPlan } from "./rollback_plan.ts";
import { strandedSchemas } from "./schemas.ts";
import { changeMirrorTopics } from "./state.ts";

export interface RolledBackTopic {
  readonly name: string;
  readonly state: MirrorState;
  /** The committed records since the promotion. The counts are null if a blocker prevented reading them. */
  readonly records: number | null;
  /** The number of those records that the source lacked when this run started. */
  readonly recordsToCopy: number | null;
  /** The largest amount by which an offset is lower in the source. */
  readonly offsetShift: number | null;
}

export interface RolledBackOffset {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly sourceOffset: number;
}

export interface Rollback {
  readonly topics: readonly RolledBackTopic[];
  /** The group offsets that change in the source. */
  readonly groups: readonly RolledBackOffset[];
  /** Empty if the rollback is complete or, without `execute`, possible. */
  readonly blockers: readonly Finding[];
  readonly warnings: readonly Finding[];
}

export interface RollbackOptions {
  readonly topics: readonly string[] | null;
  readonly execute: boolean;
  /** Whether to copy after the records that other producers have written to the source. */
  readonly appends?: boolean;
  /** Whether the copy may replace the values of those records in a compacted topic. */
  readonly overwritesKeys?: boolean;
}

function shiftOf({ local, promotionOffset, records }: SurveyedTail): number {
  return local.end - promotionOffset - records;
}

const TOPIC_WARNINGS: readonly [(tail: SurveyedTail) => boolean, string][] = [
  [
    (tail) => shiftOf(tail) > 0,
    "markers, aborted records and gaps are not copied, so later offsets shift; group offsets are " +
    "translated, but offsets stored elsewhere are not, so delete Streams state directories",
  ],
  [
    ({ records, source }) => records > 0 && restampsRecords(source.configs),
    "the source uses LogAppendTime, so the copied records get new timestamps",
  ],
  [
    (tail) => strayCount(tail) > 0,
    "the copied records follow stray records in the source, so their offsets are higher; group " +
    "offsets are translated, but offsets stored elsewhere are not",
  ],
  [
    hasLaterRecords,
    "the source has received other records after the copied ones",
  ],
];

function summarize(topics: Topics, plan: Partial<RollbackPlan>): Rollback {
  const { tails = [], commits = [], blockers = [], warnings = [] } = plan;
  const byTopic = Map.groupBy(tails, ({ topic }) => topic);
  const blocked = new Set(blockers.map(({ resource }) => resource));
  return {
    topics: Array.from(topics, ([name, { state }]) => {
      const read = blocked.has(name) ? undefined : byTopic.get(name);
      return {
        name,
        state,
        records: read?.reduce((sum, { records }) => sum + records, 0) ?? null,
        recordsToCopy: read?.reduce((sum, tail) => sum + missingRecords(tail), 0) ?? null,
        offsetShift: read?.reduce((most, tail) => Math.max(most, shiftOf(tail)), 0) ?? null,
      };
    }),
    groups: commits.map(({ groupId: group, topic, partition, offset, sourceOffset }) => (
      { group, topic, partition, offset, sourceOffset }
    )),
    blockers,
    warnings: warnings.concat(
      TOPIC_WARNINGS.flatMap(([applies, message]) =>
        findingsOf(topics, (_, name) => byTopic.get(name)?.some(applies) ? message : null)
      ),
    ),
  };
}

/** Makes the topics read-only. A transaction can start between the plan and that change, so this waits for its end. */
async function freeze(
  client: ClusterClient,
  before: Topics,
): Promise<{ topics: Topics; blockers: Finding[] }> {
  const promoted = filterTopics(before, ({ state }) => state === "promoted");
  const changed = await transition(client, promoted, () => ({ kind: "roll-back" }));
  const topics: Topics = new Map([...before, ...changed.topics]);
  if (changed.findings.length > 0) return { topics, blockers: changed.findings };
  const recreated = findingsOf(
    topics,
    ({ state }) => state === "rolled-back" ? null : "the topic was deleted and mirrored again",
  );
  const blockers = recreated.length > 0 ? recreated : await poll(
    client,
    timeout(client, STEP_TIMEOUT_MS),
    async () => unstableTopics(topics, await readLeaders(client, topics)),
  );
  return { topics, blockers };
}

/** Offsets are committed last, so that none points beyond the source's end. */
async function copy(source: ClusterClient, { tails, commits }: RollbackPlan): Promise<Finding[]> {
  const blockers: Finding[] = [];
  const requests = new ProduceRequests(source);
  const copyTail = async (tail: SurveyedTail): Promise<void> => {
    const target = new SourceTail(tail);
    await rewalkTail(tail, (chunk) => target.append(source, requests, chunk));
  };
  await forEachConcurrently(tails.filter((tail) => missingRecords(tail) > 0), async (tail) => {
    if (blockers.length === 0) await copyTail(tail).catch(blockOnError(tail, blockers));
  });
  return blockers.length > 0 ? blockers : await commitInSource(source, commits);
}

/** Returns the groups' offsets to the source permanently. An older controller rejects this, which is only a warning. */
async function recordCompletion(client: ClusterClient, topics: Topics): Promise<Finding[]> {
  const action = { kind: "copied-back" } as const;
  const changes = Array.from(topics, ([topic, { revision }]) => ({ topic, revision, action }));
  return (await changeMirrorTopics(client, changes)).flatMap(({ name, error }) => {
    if (error === null) return [];
    if (isRetriable(error.code)) throw error;
    const message = "failed to record that its rollback is complete, so do not rerun it once " +
      `clients use the source: ${error.message}`;
    return [{ resource: name, message }];
  });
}

/** Rolls back the named topics, or all promoted ones if `topics` is null. Throws `KafkaError` or `ConnectionError`. */
export async function rollBackTopics(
  client: ClusterClient,
  source: ClusterClient,
  options: RollbackOptions,
): Promise<Rollback> {
  const { topics: named, unknown } = await selectTopics(client, options.topics);
  const selected = filterTopics(named, ({ promotionOffsets }) => promotionOffsets !== null);
  const refusals = options.topics === null ? [] : unknown.concat(findingsOf(
    filterTopics(named, (_, name) => !selected.has(name)),
    ({ state }) => `it is ${state}, not promoted, so the source needs no rollback`,
  ));
  if (refusals.length === 0 && selected.size === 0) {
    refusals.push({ resource: CLUSTER, message: "no mirror topic has been promoted" });
  }
  if (refusals.length > 0) return summarize(selected, { blockers: refusals });
  const omitted = options.topics === null ? await localTopics(client, named) : [];
  omitted.push(...await strandedSchemas(client, selected));
  const result = await rollBack(client, source, selected, options);
  return { ...result, warnings: [...omitted, ...result.warnings] };
}

async function localTopics(client: ClusterClient, mirrored: Topics): Promise<Finding[]> {
  const { topics } = await client.withRetries(() => client.metadata(null));
  const message = "it is not a mirror topic, so it stays here; `takhin export` can copy it";
  return topics.filter(({ name }) => !mirrored.has(name!) && !isSystemTopic(name!))
    .map(({ name }) => ({ resource: name!, message }));
}

async function rollBack(
  client: ClusterClient,
  source: ClusterClient,
  selected: Topics,
  { execute, appends = false, overwritesKeys = false }: RollbackOptions,
): Promise<Rollback> {
  const options = { appends, overwritesKeys, before: selected };
  if (!execute || selected.values().some(({ state }) => state === "promoted")) {
    const preview = await planRollback(client, source, selected, options);
    if (!execute || preview.blockers.length > 0) return summarize(selected, preview);
  }
  const { topics, blockers } = await freeze(client, selected);
  if (blockers.length > 0) return summarize(topics, { blockers });
  const plan = await planRollback(client, source, topics, options);
  if (plan.blockers.length > 0) return summarize(topics, plan);
  const failures = await copy(source, plan);
  if (failures.length > 0) return summarize(topics, { ...plan, blockers: failures });
  const finished = filterTopics(topics, (_, name) => !plan.unfinished?.has(name));
  const unrecorded = await client.withRetries(() => recordCompletion(client, finished));
  return summarize(topics, { ...plan, warnings: plan.warnings.concat(unrecorded) });
}
