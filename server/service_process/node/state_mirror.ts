/**
 * Sends the node's topics, ACLs and dynamic configs to the service process: everything once, and then
 * only the partitions, ACLs and configs that have changed. Secrets stay in the node.
 */
import type { Services } from "../../../broker/dispatch/services.ts";
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import {
  configResourceOf,
  ConfigResourceType,
  EMPTY_IMAGE,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { brokerConfigKey, type ConfigValues } from "../../../config/broker_config.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { type Channel, ignoreClosed } from "../../../lib/ipc/channel.ts";
import { MASK_SOURCES } from "../../../protocol/derived_topic.ts";
import type { ChildCalls, StateChange } from "../protocol.ts";

/** Serializing a message of this size takes less than a millisecond. */
const CHANGES_PER_MESSAGE = 100;

/** An unknown key may hold a secret. */
export function withoutSecrets(values: ConfigValues): ConfigValues {
  return new Map(
    values.entries().filter(([name]) => (brokerConfigKey(name)?.type ?? "password") !== "password"),
  );
}

/** The keys that may differ from what was sent. */
interface Stale<Keys extends Iterable<string>> {
  readonly topicNames: Keys;
  readonly configKeys: Keys;
  readonly aclIds: Keys;
}

const nothingStale = (): Stale<Set<string>> => ({
  topicNames: new Set(),
  configKeys: new Set(),
  aclIds: new Set(),
});

function* imageChanges(
  before: MetadataImage,
  image: MetadataImage,
  { topicNames, configKeys, aclIds }: Stale<Iterable<string>>,
): Generator<StateChange> {
  for (const name of topicNames) {
    const topic = image.topicsByName.get(name);
    const old = before.topicsByName.get(name);
    if (old !== undefined && old.id !== topic?.id) yield { kind: "topicRemoved", name };
    if (topic === undefined) continue;
    yield { kind: "topic", name, id: topic.id, size: topic.partitions.length };
    const sent = old?.id === topic.id ? old.partitions : [];
    for (let index = 0; index < topic.partitions.length; index++) {
      const partition = topic.partitions[index];
      if (partition !== sent[index]) yield { kind: "partition", index, partition };
    }
  }
  for (const key of configKeys) {
    const { type, name } = configResourceOf(key);
    if (type !== ConfigResourceType.TOPIC) continue;
    const maskSources = image.configs.get(key)?.get(MASK_SOURCES);
    yield { kind: "topicConfigs", name, hasConfigs: image.configs.has(key), maskSources };
  }
  for (const id of aclIds) yield { kind: "acl", id, acl: image.acls.get(id) ?? null };
}

export class StateMirror {
  /** Null until the first update starts. */
  private sentImage: MetadataImage | null = null;
  private stale = nothingStale();
  private isConfigStale = true;
  private isUpdateQueued = false;
  /** An update waits until the previous one is acknowledged, so a blocked process queues only one. */
  private acknowledged: Promise<void> = Promise.resolve();
  /** Resolves when all changes so far are in the channel. A message sent afterward arrives after them. */
  sent: Promise<void> = Promise.resolve();

  constructor(
    private readonly channel: Channel<ChildCalls>,
    private readonly services: Pick<Services, "image" | "config" | "scheduler">,
  ) {
    this.queueUpdate();
  }

  onImage(image: MetadataImage, { topics, removedTopics, configs, acls }: ImageChanges): void {
    if (topics.size + removedTopics.size + configs.size + acls.size === 0) return;
    const { topicNames, configKeys, aclIds } = this.stale;
    for (const id of topics) {
      const topic = image.topicsById.get(id);
      if (topic !== undefined) topicNames.add(topic.name);
    }
    for (const { name } of removedTopics.values()) topicNames.add(name);
    for (const key of configs) configKeys.add(key);
    for (const id of acls) aclIds.add(id);
    this.queueUpdate();
  }

  onConfigChange(): void {
    this.isConfigStale = true;
    this.queueUpdate();
  }

  private queueUpdate(): void {
    if (this.isUpdateQueued) return;
    this.isUpdateQueued = true;
    this.sent = this.sent.then(() => this.acknowledged).then(() => {
      this.isUpdateQueued = false;
      return this.services.scheduler.run(this.update());
    });
  }

  private *update(): Steps<void> {
    const { channel, sentImage, services: { image, config } } = this;
    const stale = sentImage !== null ? this.stale : {
      topicNames: image.topicsByName.keys(),
      configKeys: image.configs.keys(),
      aclIds: image.acls.keys(),
    };
    this.sentImage = image;
    this.stale = nothingStale();
    const batch: StateChange[] = [];
    if (this.isConfigStale) {
      const defaults = withoutSecrets(config.dynamicDefaults);
      const perBroker = withoutSecrets(config.dynamicPerBroker);
      batch.push({ kind: "config", defaults, perBroker, isReplicated: config.isReplicated });
      this.isConfigStale = false;
    }
    for (const change of imageChanges(sentImage ?? EMPTY_IMAGE, image, stale)) {
      if (batch.push(change) === CHANGES_PER_MESSAGE) {
        channel.notify("stageChanges", batch.splice(0));
      }
      yield;
    }
    channel.notify("stageChanges", batch);
    // An error in a notification stops the process, whose state would otherwise stay outdated.
    channel.notify("commitChanges");
    this.acknowledged = channel.call("acknowledge").catch(ignoreClosed);
  }
}
