/** One poll of the source by the active controller: it copies ACLs and topics, and fails deleted topics. */
import { describeAcls } from "../../../client/admin/acls.ts";
import { nullOn } from "../../../client/admin/requests.ts";
import {
  type ClusterClient,
  ConnectionError,
  type TopicMetadata,
} from "../../../client/cluster.ts";
import { grantRemedy } from "../../../client/mirror/source_access.ts";
import {
  configErrorText,
  explainAbsences,
  isSameTopic,
  readSourceConfigs,
  sourceTopicIdOf,
  topicsByName,
} from "../../../client/mirror/source_topics.ts";
import {
  type ControllerOperation,
  RECORDS_PER_REQUEST_MAX,
  runOperationInSteps,
} from "../../../cluster/controller/operation.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import {
  type Ownership,
  ownershipOf,
  ownershipRecords,
} from "../../../cluster/image/mirror_ownership.ts";
import { mirrorSettingsOf, mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { AclCopy } from "../../../cluster/mirror/copy_acls.ts";
import {
  changeTopics,
  copyTopics,
  revisionOf,
  type TopicCopy,
} from "../../../cluster/mirror/copy_topics.ts";
import { type MirrorProblem, problemRecords } from "../../../cluster/mirror/problems.ts";
import { schemaIdJumpRecords } from "../../../cluster/mirror/schema_ids.ts";
import {
  type MirrorChange,
  type MirrorSettings,
  type MirrorTopic,
  SHARED_ACLS,
} from "../../../config/mirror/model.ts";
import { sourceOwnedSelector, topicSelector } from "../../../config/mirror/topic_selection.ts";
import { brokerSuperUsers } from "../../../config/security/super_users.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { isCopiedAcl, NO_AUTHORIZER } from "../../../security/mirrored_acls.ts";
import type { MirrorContext } from "../context.ts";
import { awaitsFinalCopy, planPoll } from "./poll_plan.ts";

/** Bounds the configs in memory. Their records fit in about one batch. */
const TOPICS_PER_STEP = 500;

/** A topic fails only if two polls this far apart agree, because all brokers can be stale after a restart. */
const ABSENT_MS_MIN = 4_000;

const NOTED_ACLS_MAX = 3;

const AWAITS_ACLS = "the topic is not created until the source's ACLs are copied; " +
  'resolve the ACL problem, or run "takhin mirror start" with --without-acls';

/** The settings or the active controller changed during the poll. */
export class PollAbandoned extends Error {
  override name = "PollAbandoned";
}

/** What a poll passes to the next one. */
export interface PollHistory {
  readonly pollCount: number;
  readonly problems: readonly MirrorProblem[];
  /** The monotonic time since which a topic has been absent, by its local ID. */
  readonly absentSinceMs: ReadonlyMap<string, number>;
}

export const NO_HISTORY: PollHistory = { pollCount: 0, problems: [], absentSinceMs: new Map() };

/** Whether topics have been promoted, and no existing topic follows the source. */
function isAllPromoted({ promoted, retired, following }: Ownership): boolean {
  return promoted.length > retired.length && following.length === 0;
}

function sharedAclsNote(differing: readonly string[]): MirrorProblem {
  const message = "the source's changes are not applied to promoted topics and their clients; if " +
    `you need them here, use "takhin acl add" or "takhin acl remove" (${differing.length} in total): ` +
    differing.toSorted().slice(0, NOTED_ACLS_MAX).join(", ");
  return { resource: SHARED_ACLS, message };
}

function sourceFailure(error: unknown): string {
  if (error instanceof KafkaError || error instanceof ConnectionError) return error.message;
  throw error;
}

export class MetadataPoll {
  /** It is older than every response, so a seal in it precedes the final copy. */
  private readonly image: MetadataImage;
  private readonly settings: MirrorSettings;
  private readonly ownership: Ownership;
  private readonly problems: MirrorProblem[] = [];
  private readonly topicProblems = new Map<string, string>();
  private readonly absentSinceMs = new Map<string, number>();

  constructor(
    private readonly context: Pick<MirrorContext, "services" | "clock" | "logger">,
    private readonly source: ClusterClient,
    private readonly history: PollHistory,
  ) {
    this.image = context.services.image;
    this.settings = mirrorSettingsOf(this.image)!;
    this.ownership = ownershipOf(this.image)!;
  }

  /** Throws `PollAbandoned`. */
  async run(): Promise<PollHistory> {
    try {
      await this.copy();
    } catch (error) {
      const message = `cannot copy topics, configs and ACLs: ${sourceFailure(error)}`;
      // After the cutover, the source may be shut down.
      if (!isAllPromoted(this.ownership)) this.problems.push({ resource: "source", message });
    }
    const problems = this.problems.concat(
      [...this.topicProblems.keys()].sort().map(
        (resource) => ({ resource, message: this.topicProblems.get(resource)! }),
      ),
    );
    await this.submit(({ image, random }) => ({
      // An older release stored neither its promotions nor a range of schema IDs.
      records: problemRecords(image, problems).concat(
        ownershipRecords(image),
        schemaIdJumpRecords(image, random),
      ),
      response: null,
    }));
    return { pollCount: this.history.pollCount + 1, problems, absentSinceMs: this.absentSinceMs };
  }

  /** The operation runs twice, so it must have no side effects. */
  private async submit<R>(operation: ControllerOperation<R>): Promise<R> {
    const { controller, scheduler } = this.context.services;
    const guarded: ControllerOperation<R> = (context) => {
      const isCurrent =
        JSON.stringify(mirrorSettingsOf(context.image)) === JSON.stringify(this.settings);
      if (!isCurrent || this.source.isClosed) throw new PollAbandoned();
      return operation(context);
    };
    try {
      // Submitting no records would append a NoOpRecord, so the metadata log would never be idle.
      const trial = await scheduler.run(
        controller.inspect((context) => runOperationInSteps(guarded, context)),
      );
      return trial.records.length === 0 ? trial.response : await controller.submit(guarded);
    } catch (error) {
      throw error instanceof KafkaError && error.errorName === "NOT_CONTROLLER"
        ? new PollAbandoned()
        : error;
    }
  }

  private async copy(): Promise<void> {
    const { image, history: { pollCount, problems } } = this;
    const listed = topicsByName((await this.source.metadata(null)).topics);
    const isSelected = topicSelector(this.settings);
    const isSourceOwned = sourceOwnedSelector(this.ownership);
    const isCopied = (name: string): boolean => isSourceOwned(name) && isSelected(name);
    const retried = new Set(problems.map(({ resource }) => resource));
    const { due, missing, newTopics } = await this.context.services.scheduler
      .run(planPoll({ image, listed, isSelected: isCopied, pollCount, retried }));
    if (newTopics.length === 0) await this.cutOverAfterDeletion();
    const isLocalTopic = (name: string): boolean =>
      image.topicsByName.has(name) && revisionOf(image, name) === null &&
      (listed.has(name) || !isSelected(name));
    // ACLs come first, so that a new topic is never readable before its DENY exists.
    const aclProblem = await this.copyAcls(isLocalTopic, newTopics).catch((error) =>
      `cannot list the source's ACLs, which requires Describe on the cluster: ${
        sourceFailure(error)
      }`
    );
    if (aclProblem !== null) this.problems.push({ resource: "acls", message: aclProblem });
    for (const topics of chunks(due, TOPICS_PER_STEP)) {
      await this.applyTopics(await this.readTopics(topics, aclProblem === null));
    }
    await this.failAbsentTopics(missing);
  }

  /** Deleting the last unpromoted topics is the cutover too, if the source has none to copy in their place. */
  private async cutOverAfterDeletion(): Promise<void> {
    const { ownership } = this;
    if (!isAllPromoted(ownership) || ownership.deleted.length === 0) return;
    await this.submit(({ image }) => {
      const isCurrent = JSON.stringify(ownershipOf(image)) === JSON.stringify(ownership);
      const after = { ...ownership, isCutOver: true, deleted: [] };
      return { records: isCurrent ? ownershipRecords(image, after) : [], response: null };
    });
  }

  /** Returns a problem, or null. */
  private async copyAcls(
    isLocalTopic: (name: string) => boolean,
    newTopics: readonly string[],
  ): Promise<string | null> {
    const { isCutOver, following } = this.ownership;
    const hasEnded = isCutOver && following.length + newTopics.length === 0;
    if (!this.settings.copiesAcls || hasEnded) return null;
    // A broker without an authorizer has not revoked anything.
    const acls = await describeAcls(this.source).catch(nullOn("SECURITY_DISABLED"));
    if (acls === null) return null;
    if (this.context.services.authorizer === null) {
      return acls.some(isCopiedAcl) ? NO_AUTHORIZER : null;
    }
    for (;;) {
      const { records, problem, differing } = await this.submit(function* ({ image, config }) {
        const source = { acls, newTopics, isLocalTopic };
        const response = yield* new AclCopy(source, image, brokerSuperUsers(config)).changes();
        return { records: response.records.slice(0, RECORDS_PER_REQUEST_MAX), response };
      });
      if (records.length > 0) {
        this.context.logger.info("copied ACLs from the mirror's source", {
          changes: records.length,
        });
      }
      if (records.length > RECORDS_PER_REQUEST_MAX) continue;
      if (differing.length > 0) this.problems.push(sharedAclsNote(differing));
      return problem;
    }
  }

  private async readTopics(
    topics: readonly TopicMetadata[],
    hasAcls: boolean,
  ): Promise<TopicCopy[]> {
    const names = topics.map(({ name }) => name!);
    const described = await readSourceConfigs(this.source, names);
    // Configs are read by name. Those of a recreated topic could compact the old topic's records.
    const after = topicsByName((await this.source.metadata(names)).topics);
    return topics.flatMap((topic): TopicCopy[] => {
      const name = topic.name!;
      const sourceTopicId = sourceTopicIdOf(topic);
      if (!isSameTopic(after.get(name), sourceTopicId)) return [];
      const configs = described.get(name)!;
      const revision = revisionOf(this.image, name);
      if (revision === null && !hasAcls) {
        this.topicProblems.set(name, AWAITS_ACLS);
        return [];
      }
      if (configs instanceof KafkaError) {
        this.topicProblems.set(name, configErrorText(configs));
        if (revision === null) return [];
      }
      return [{
        name,
        revision,
        sourceTopicId,
        partitionCount: topic.partitions.length,
        highestEpoch: topic.partitions.reduce((max, each) => Math.max(max, each.leaderEpoch), 0),
        configs: configs instanceof KafkaError ? null : configs.values,
        isFinal: hasAcls && awaitsFinalCopy(mirrorTopicOf(this.image, name)),
      }];
    });
  }

  private async applyTopics(topics: readonly TopicCopy[]): Promise<void> {
    while (topics.length > 0) {
      const { remaining, problems } = await this.submit((context) => copyTopics(topics, context));
      for (const [name, problem] of problems) this.topicProblems.set(name, problem);
      topics = remaining;
    }
  }

  private async failAbsentTopics(missing: ReadonlyMap<string, MirrorTopic>): Promise<void> {
    const ids = new Map(missing.entries().map(([name, topic]) => [name, topic.sourceTopicId]));
    const nowMs = this.context.clock.monotonic();
    let changes: MirrorChange[] = [];
    for (const [topic, absence] of await explainAbsences(this.source, ids)) {
      if (absence === "unauthorized") {
        this.topicProblems.set(
          topic,
          `the source denies access to the topic; ${grantRemedy("Read", "it")}`,
        );
        continue;
      }
      const { id } = this.image.topicsByName.get(topic)!;
      const sinceMs = this.history.absentSinceMs.get(id) ?? nowMs;
      this.absentSinceMs.set(id, sinceMs);
      if (nowMs - sinceMs < ABSENT_MS_MIN) continue;
      const event = absence === "deleted"
        ? "deleted"
        : "deleted and recreated with another topic ID";
      const reason = `the source topic was ${event}; delete this copy, or promote it with --force`;
      changes.push({
        topic,
        revision: missing.get(topic)!.revision,
        action: { kind: "fail", reason },
      });
    }
    while (changes.length > 0) {
      changes = await this.submit((context) => changeTopics(changes, context));
    }
  }
}
