/** The service process's copy of the node's topics, ACLs and configuration (`node/state_mirror.ts`). */
import type { PartitionImage, TopicImage } from "../../../cluster/image/metadata_image.ts";
import { BrokerConfig } from "../../../config/broker_config.ts";
import type { MaskSources } from "../../../config/topic/mask_sources.ts";
import { VersionedMap } from "../../../lib/collections/versioned_map.ts";
import type { Acl } from "../../../security/acl.ts";
import { Authorizer } from "../../../security/authorizer.ts";
import type { NodeSettings, StateChange } from "../protocol.ts";

export class MirroredState {
  readonly config: BrokerConfig;
  /** Only filters what is listed. The node authorizes every request. */
  readonly authorizer: Authorizer | null;
  readonly topicsWithConfigs = new Set<string>();
  topics: ReadonlyMap<string, TopicImage> = VersionedMap.empty();
  maskSources: MaskSources = new Map();
  private readonly staged: (readonly StateChange[])[] = [];

  constructor({ staticConfigs, authorizer }: NodeSettings) {
    this.config = new BrokerConfig(staticConfigs);
    this.authorizer = authorizer && new Authorizer(authorizer);
  }

  stage(changes: readonly StateChange[]): void {
    this.staged.push(changes);
  }

  commit(): void {
    const changes = this.staged.splice(0).flat();
    this.applyTopics(changes);
    const acls = new Map<string, Acl>();
    const changedAcls: string[] = [];
    let maskSources: Map<string, string> | undefined;
    for (const change of changes) {
      if (change.kind === "config") {
        this.config.setReplicated(change.isReplicated);
        this.config.setDynamic(change.defaults, change.perBroker);
      } else if (change.kind === "topicConfigs") {
        this.topicsWithConfigs[change.hasConfigs ? "add" : "delete"](change.name);
        if (change.maskSources === this.maskSources.get(change.name)) continue;
        this.maskSources = maskSources ??= new Map(this.maskSources);
        if (change.maskSources === undefined) maskSources.delete(change.name);
        else maskSources.set(change.name, change.maskSources);
      } else if (change.kind === "acl") {
        changedAcls.push(change.id);
        if (change.acl !== null) acls.set(change.id, change.acl);
      }
    }
    this.authorizer?.acls.update(acls, changedAcls);
  }

  /** Unchanged maps, topics and partitions keep their identity, which services use as a cache key. */
  private applyTopics(changes: readonly StateChange[]): void {
    if (!changes.some(({ kind }) => kind === "topic" || kind === "topicRemoved")) return;
    const topics = VersionedMap.edit(this.topics);
    let partitions: PartitionImage[] = [];
    for (const change of changes) {
      if (change.kind === "topicRemoved") topics.delete(change.name);
      else if (change.kind === "partition") partitions[change.index] = change.partition;
      else if (change.kind === "topic") {
        const { name, id, size } = change;
        partitions = topics.get(name)?.partitions.slice(0, size) ?? [];
        topics.set(name, { id, name, partitions });
      }
    }
    this.topics = topics.finish();
  }
}
