/** Reads everything that a rollback would copy, and finds what prevents it. It changes nothing. */
import type { MirrorTopic } from "../../config/mirror/model.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { isAuthorized, topicMetadata } from "../admin/topics.ts";
import { partitionName } from "../admin/group_offsets.ts";
import type { ClusterClient } from "../cluster.ts";
import { readActiveGroups } from "./active_members.ts";
import { historyProblem, isDeletionHarmless } from "./copy_back/history.ts";
import { LIMIT_KEYS, requireAcceptable } from "./copy_back/source_limits.ts";
import { StreamsTopics } from "./copy_back/streams_topics.ts";
import { surveyTail } from "./copy_back/survey_tail.ts";
import { CopyBackError, type PartitionSide, type Tail } from "./copy_back/tail.ts";
import { offsetsOf } from "./copy_back/translate_commit.ts";
import {
  type Finding,
  findingsOf,
  selectTopics,
  sourceTopicProblem,
  type Topics,
} from "./cutover.ts";
import { CONCURRENT_KEY_COMPARISONS } from "./logs/compare.ts";
import { type DescribedLogs, describeLogs, isClusterError, isCompacted } from "./logs/layout.ts";
import { forEachConcurrently, LogReader } from "./logs/log_reader.ts";
import {
  type Findings,
  groupFinding,
  type GroupOffset,
  planCommits,
  readGroupOffsets,
  type SurveyedTail,
  type TranslatedOffset,
} from "./rollback_groups.ts";

export interface RollbackPlan extends Findings {
  readonly tails: readonly SurveyedTail[];
  readonly commits: readonly TranslatedOffset[];
}

function partitionFinding({ topic, partition }: Tail, message: string): Finding {
  return { resource: topic, message: `partition ${partition} ${message}` };
}

/** Returns a rejection handler that turns a partition's failure into a blocker. */
export function blockOnError(tail: Tail, blockers: Finding[]): (error: unknown) => void {
  return (error) => {
    if (error instanceof CopyBackError) blockers.push(partitionFinding(tail, error.message));
    else if (!isClusterError(error)) throw error;
    else blockers.push(partitionFinding(tail, `cannot be copied: ${error.message}`));
  };
}

export function missingRecords({ promotionOffset, records, source }: SurveyedTail): number {
  return Math.max(0, promotionOffset + records - source.end);
}

function topicProblem(topic: MirrorTopic, local?: DescribedLogs, remote?: DescribedLogs) {
  if (local === undefined) return "the topic was deleted";
  const problem = sourceTopicProblem(topic, remote);
  if (problem !== null) return problem;
  const [ours, theirs] = [local.partitions, remote!.partitions];
  if (ours.length !== theirs.length) {
    return `it has ${ours.length} partitions here and ${theirs.length} in the source; ` +
      "add partitions until the counts are equal";
  }
  const isStarted = topic.state === "rolled-back";
  for (const [i, { stable, end }] of theirs.entries()) {
    const promotedAt = topic.promotionOffsets![i] ?? 0;
    if (end < promotedAt || (end > promotedAt && !isStarted)) {
      return `partition ${i} has diverged: it was promoted at offset ${promotedAt}, but the ` +
        `source ends at ${end}; copy its records with \`takhin export\` and \`takhin import\``;
    }
    if (ours[i].end < promotedAt) return `partition ${i} ends below its promotion offset here`;
    if (stable < promotedAt) {
      return `partition ${i} has an open transaction in the source; abort it`;
    }
    if (ours[i].stable < ours[i].end) {
      return `partition ${i} has an open transaction at offset ${
        ours[i].stable
      }; commit or abort it`;
    }
  }
  return null;
}

function sidesOf(reader: LogReader, logs: ReadonlyMap<string, DescribedLogs>) {
  return (topic: string, partition: number): PartitionSide => {
    const { topicId, configs, partitions } = logs.get(topic)!;
    return { ...partitions[partition], topicId, configs, log: reader.log(topic, partition) };
  };
}

class Planner implements Findings {
  readonly blockers: Finding[] = [];
  readonly warnings: Finding[] = [];
  /** By `partitionName`. */
  readonly surveyed = new Map<string, SurveyedTail>();

  constructor(
    private readonly reader: LogReader,
    private readonly source: ClusterClient,
    private readonly topics: Topics,
  ) {}

  /** Once a topic is read-only, refusing because of a loss would only strand its other records. */
  private reportLoss(tail: Tail, message: string): void {
    const isStarted = this.topics.get(tail.topic)!.state === "rolled-back";
    (isStarted ? this.warnings : this.blockers).push(partitionFinding(tail, message));
  }

  private checkDeletion(tail: Tail, committed: readonly GroupOffset[]): void {
    const { promotionOffset, local: { start } } = tail;
    if (start <= promotionOffset) return;
    const lost = `has already deleted offsets ${promotionOffset} to ${start - 1}`;
    if (isDeletionHarmless(tail, committed)) {
      this.warnings.push(partitionFinding(tail, `${lost}, which the source does not need`));
    } else {
      const remedy = "`takhin export` and `takhin import` can copy the remaining records";
      this.reportLoss(tail, `${lost}, so the source would lack them; ${remedy}`);
    }
  }

  async survey(
    tail: Tail,
    committed: readonly GroupOffset[],
    ends: readonly number[],
  ): Promise<void> {
    this.checkDeletion(tail, committed);
    const { local, source } = tail;
    const { uncompared, ...survey } = await surveyTail(
      tail,
      isCompacted(local.configs) ? await this.reader.replicaLogs(tail) : [local.log],
      committed.flatMap(offsetsOf).concat(ends),
      (missing) => requireAcceptable(source.configs, missing, this.source.clock.now()),
    );
    const isRolledBack = this.topics.get(tail.topic)!.state === "rolled-back";
    const name = partitionName(tail.topic, tail.partition);
    this.surveyed.set(name, { ...survey, isRolledBack });
    if (uncompared === 0) return;
    const message = `has ${pluralize(uncompared, "record")} whose offsets the source has ` +
      "already deleted or compacted, so they were not compared";
    this.warnings.push(partitionFinding(tail, message));
  }

  async checkHistory(tail: SurveyedTail): Promise<void> {
    const problem = await historyProblem(tail, tail, this.topics.get(tail.topic)!.isForced);
    if (problem !== null) this.reportLoss(tail, problem);
  }

  async checkWritePermissions(): Promise<void> {
    const written = this.surveyed.values().filter((tail) => missingRecords(tail) > 0);
    const names = [...new Set(written.map(({ topic }) => topic))];
    const topics = await topicMetadata(this.source, names, { includeOperations: true });
    const message = "the principal of --source-config may not write to it; grant Write in the " +
      "source, and remove any DENY ACL that fences it";
    for (const { name } of topics.filter((topic) => isAuthorized(topic, "WRITE") === false)) {
      this.blockers.push({ resource: name!, message });
    }
  }

  async checkLocalMembers(client: ClusterClient): Promise<void> {
    const message = "it has active members here; stop them and rerun the command, or the " +
      "records that they still consume are delivered again in the source";
    for (const [groupId, consumed] of await readActiveGroups(client)) {
      if (!consumed.isDisjointFrom(this.topics)) this.warnings.push(groupFinding(groupId, message));
    }
  }
}

export async function planRollback(
  client: ClusterClient,
  source: ClusterClient,
  selected: Topics,
): Promise<RollbackPlan> {
  const names = [...selected.keys()];
  const remote = await describeLogs(source, names, LIMIT_KEYS);
  // A concurrent run changes the state before it writes, so its records are not mistaken for divergence.
  const { topics: current } = await selectTopics(client, names);
  const topics: Topics = new Map(
    names.map((
      name,
    ) => [name, (current.get(name)?.state === "rolled-back" ? current : selected).get(name)!]),
  );
  const local = await describeLogs(client, names);
  const refusals = findingsOf(
    topics,
    (topic, name) => topicProblem(topic, local.get(name), remote.get(name)),
  );
  if (refusals.length > 0) return { tails: [], commits: [], blockers: refusals, warnings: [] };
  const reader = new LogReader(client, local);
  const localSide = sidesOf(reader, local);
  const sourceSide = sidesOf(new LogReader(source, remote), remote);
  const all = [...topics].flatMap(([topic, { promotionOffsets }]) =>
    local.get(topic)!.partitions.map((_, partition): Tail => ({
      topic,
      partition,
      promotionOffset: promotionOffsets![partition] ?? 0,
      local: localSide(topic, partition),
      source: sourceSide(topic, partition),
    }))
  );
  const offsets = await client.withRetries(() => readGroupOffsets(client, all));
  const nameOf = ({ topic, partition }: Tail | GroupOffset) => partitionName(topic, partition);
  const committed = Map.groupBy(offsets, nameOf);
  const planner = new Planner(reader, source, topics);
  const { blockers, warnings, surveyed } = planner;
  const streams = new StreamsTopics(all, offsets);
  blockers.push(...await client.withRetries(() => streams.blockers(client)));
  await forEachConcurrently(
    all,
    (tail) =>
      planner.survey(tail, committed.get(nameOf(tail)) ?? [], streams.endsIn(tail)).catch(
        blockOnError(tail, blockers),
      ),
  );
  const tails = all.flatMap((tail) => surveyed.get(nameOf(tail)) ?? []);
  await forEachConcurrently(
    tails,
    (tail) => planner.checkHistory(tail).catch(blockOnError(tail, blockers)),
    CONCURRENT_KEY_COMPARISONS,
  );
  await source.withRetries(() => planner.checkWritePermissions());
  await client.withRetries(() => planner.checkLocalMembers(client));
  const commits = await planCommits(source, streams.translate(surveyed), surveyed, planner);
  return { tails, commits, blockers, warnings };
}
