/** What `verify`, `promote` and `rollback` share: selecting topics, changing their state and waiting for the brokers. */
import type { MirrorAction, MirrorTopic } from "../../config/mirror/model.ts";
import { sleep } from "../../lib/async/clock.ts";
import { isRetriable } from "../../protocol/errors.ts";
import { type ClusterClient, isRetriableError } from "../cluster.ts";
import type { Finding } from "./check/findings.ts";
import { readLayout } from "./logs/layout.ts";
import {
  type BrokerReport,
  type LeaderReport,
  leaderReports,
  readMirrorReports,
} from "./reports.ts";
import { changeMirrorTopics, readMirrorSettings, readMirrorTopics } from "./state.ts";

const POLL_MS_MIN = 20;
const POLL_MS_MAX = 500;

/** How long the brokers get to apply a change of state, even if the command's timeout is shorter. */
export const STEP_TIMEOUT_MS = 60_000;

export type Topics = ReadonlyMap<string, MirrorTopic>;

export type { Finding };

export const CLUSTER = "cluster";

export const groupFinding = (groupId: string, message: string): Finding => (
  { resource: `group:${groupId}`, message }
);

export function filterTopics(
  topics: Topics,
  test: (topic: MirrorTopic, name: string) => boolean,
): Topics {
  return new Map([...topics].filter(([name, topic]) => test(topic, name)));
}

/** Returns a finding for each topic for which `describe` returns a message. */
export function findingsOf(
  topics: Topics,
  describe: (topic: MirrorTopic, name: string) => string | null,
): Finding[] {
  return [...topics].flatMap(([resource, topic]) => {
    const message = describe(topic, resource);
    return message === null ? [] : [{ resource, message }];
  });
}

/** Reads the named mirror topics, or all if `names` is null. Topics of an earlier source are omitted. */
export async function selectTopics(
  client: ClusterClient,
  names: readonly string[] | null,
): Promise<{ topics: Topics; unknown: Finding[] }> {
  const unique = names === null ? undefined : [...new Set(names)];
  const settings = await client.withRetries(() => readMirrorSettings(client));
  const stored = await client.withRetries(() => readMirrorTopics(client, unique));
  const topics = filterTopics(
    stored,
    ({ sourceClusterId }) => settings === null || sourceClusterId === settings.sourceClusterId,
  );
  const unknown = (unique ?? []).filter((name) => !topics.has(name)).map((resource) => ({
    resource,
    message: stored.has(resource)
      ? `it was mirrored from an earlier source (cluster ID ${
        stored.get(resource)!.sourceClusterId
      }); omit it`
      : "it is not a mirror topic; `takhin mirror status` lists them",
  }));
  return { topics, unknown };
}

/** Returns why the source's topic is not the one that was mirrored, or null. */
export function sourceTopicProblem(
  { sourceTopicId }: MirrorTopic,
  atSource: { readonly topicId: string } | undefined,
): string | null {
  if (atSource === undefined) return "the topic no longer exists in the source";
  if (sourceTopicId === null || sourceTopicId === atSource.topicId) return null;
  return `the topic was recreated in the source (ID ${atSource.topicId}, was ${sourceTopicId})`;
}

export function findingsIfRetriable(error: unknown): Finding[] {
  if (!isRetriableError(error)) throw error;
  return [{ resource: CLUSTER, message: error.message }];
}

/** Repeats `check` until it finds nothing or `isOver`, and returns its last findings. A retriable error is a finding. */
export async function poll(
  { clock }: ClusterClient,
  isOver: () => boolean,
  check: () => Promise<Finding[]>,
): Promise<Finding[]> {
  for (let delayMs = POLL_MS_MIN;; delayMs = Math.min(2 * delayMs, POLL_MS_MAX)) {
    const findings = await check().catch(findingsIfRetriable);
    if (findings.length === 0 || isOver()) return findings;
    await sleep(clock, delayMs);
  }
}

/** Returns whether `timeoutMs` has passed since this call, or the client was closed. */
export function timeout(client: ClusterClient, timeoutMs: number): () => boolean {
  const deadlineMs = client.clock.monotonic() + timeoutMs;
  return () => client.isClosed || client.clock.monotonic() >= deadlineMs;
}

/**
 * Changes the topics' state, and returns a newer state of each, which may be the result of a concurrent change
 * instead. A topic is omitted if it was deleted or has a finding.
 */
export async function transition(
  client: ClusterClient,
  before: Topics,
  actionOf: (name: string) => MirrorAction,
): Promise<{ topics: Topics; findings: Finding[] }> {
  const topics = new Map<string, MirrorTopic>();
  const rejected: Finding[] = [];
  const unsent = new Map(before);
  const unseen = new Map(before);
  const findings = await poll(client, timeout(client, STEP_TIMEOUT_MS), async () => {
    const changes = [...unsent]
      .map(([topic, { revision }]) => ({ topic, revision, action: actionOf(topic) }));
    for (const { name, error } of await changeMirrorTopics(client, changes)) {
      if (error !== null && isRetriable(error.code)) continue;
      unsent.delete(name);
      if (error === null || error.errorName === "INVALID_UPDATE_VERSION") continue;
      rejected.push({ resource: name, message: error.message });
      unseen.delete(name);
    }
    const current = await readMirrorTopics(client, [...unseen.keys()]);
    for (const [name, { revision }] of unseen) {
      const topic = current.get(name);
      if (topic === undefined) rejected.push({ resource: name, message: "the topic was deleted" });
      else if (topic.revision > revision) topics.set(name, topic);
      else continue;
      unseen.delete(name);
      unsent.delete(name);
    }
    return findingsOf(unseen, () => "the controller did not confirm the change; rerun the command");
  });
  return { topics, findings: [...rejected, ...findings] };
}

export interface Leaders {
  readonly brokers: readonly BrokerReport[];
  /** By partition, for the topics whose leaders have all applied their state and replicated their logs. */
  readonly settled: ReadonlyMap<string, readonly LeaderReport[]>;
  /** Why the other topics are missing. */
  readonly unsettled: Finding[];
}

function leaderProblem({ revision }: MirrorTopic, report?: LeaderReport): string | null {
  if (report === undefined) return "has no available leader; see `takhin cluster status`";
  if (report.revision !== revision) return `is changing its state on broker ${report.brokerId}`;
  if (report.highWatermark >= report.logEndOffset) return null;
  return `is replicated only up to offset ${report.highWatermark} of ${report.logEndOffset}`;
}

export async function readLeaders(client: ClusterClient, topics: Topics): Promise<Leaders> {
  const brokers = await readMirrorReports(client);
  const reports = leaderReports(brokers);
  const layout = await readLayout(client, [...topics.keys()]);
  const settled = new Map<string, LeaderReport[]>();
  const unsettled = findingsOf(topics, (topic, name) => {
    if (!layout.has(name)) return "the topic was deleted";
    const partitions: LeaderReport[] = [];
    for (const [i, leader] of layout.get(name)!.leaders.entries()) {
      const report = reports.get(name)?.get(i);
      const problem = leaderProblem(topic, report?.brokerId === leader?.id ? report : undefined);
      if (problem !== null) return `partition ${i} ${problem}`;
      partitions.push(report!);
    }
    settled.set(name, partitions);
    return null;
  });
  return { brokers, settled, unsettled };
}

/** Like `Leaders.unsettled`, and also finds the topics with an open transaction. */
export function unstableTopics(topics: Topics, { settled, unsettled }: Leaders): Finding[] {
  return unsettled.concat(findingsOf(topics, (_, name) => {
    const open = settled.get(name)?.find((each) => each.lastStableOffset < each.logEndOffset);
    if (open === undefined) return null;
    return `partition ${open.partition} has an open transaction at offset ${open.lastStableOffset}`;
  }));
}

export function latestRevision(topics: Topics): number {
  return topics.values().reduce((latest, { revision }) => Math.max(latest, revision), -1);
}

/** Finds the live brokers that have not applied the state of all `topics`. */
export function laggingBrokers(brokers: readonly BrokerReport[], topics: Topics): Finding[] {
  const revision = latestRevision(topics);
  return brokers.filter(({ report }) => report === null || report.metadataOffset <= revision)
    .map(({ id, problem }) => (
      { resource: CLUSTER, message: problem ?? `broker ${id} has not applied the latest metadata` }
    ));
}
