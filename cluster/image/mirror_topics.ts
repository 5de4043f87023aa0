/**
 * Reads a mirror's state from the image (ADR 59). Requests address the settings as cluster-wide
 * configs, but they are stored in a hidden resource, as `incarnation.ts` describes. So neither Takhin
 * nor Kafka applies them as broker configs or resolves providers in them.
 */
import { isMirrorKey, MIRROR_CREDENTIALS, MIRROR_STATE } from "../../config/mirror/keys.ts";
import type { MirrorSettings, MirrorTopic } from "../../config/mirror/model.ts";
import {
  decodeMirrorSettings,
  decodeMirrorTopic,
  joinValue,
} from "../../config/mirror/stored_values.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  ConfigResourceType,
  configsOf,
  type ConfigsOfResource,
  type MetadataImage,
} from "./metadata_image.ts";

export const MIRROR_RESOURCE = "-4";
/** It outlives the settings, and an older controller leaves it alone. */
export const MIRROR_OWNERSHIP_RESOURCE = "-6";

/** A cluster that has had a mirror issues no producer ID below this one. */
export const MIRROR_PRODUCER_ID_MIN = 2 ** 48;

/** Returns the same object until the resource's configs change. */
export function cachedByConfigs<T>(
  decode: (configs: ConfigsOfResource) => T,
): (configs: ConfigsOfResource) => T {
  const cache = new WeakMap<ConfigsOfResource, T>();
  return (configs) => {
    if (!cache.has(configs)) cache.set(configs, decode(configs));
    return cache.get(configs)!;
  };
}

const topicIn = cachedByConfigs(decodeMirrorTopic);
const settingsIn = cachedByConfigs(decodeMirrorSettings);
const credentialsIn = cachedByConfigs((configs) => joinValue(MIRROR_CREDENTIALS, configs));

/** Returns null unless a mirror created the topic. The state outlives the settings. */
export function mirrorTopicOf(image: MetadataImage, name: string): MirrorTopic | null {
  const configs = configsOf(image, ConfigResourceType.TOPIC, name);
  return configs.has(MIRROR_STATE) ? topicIn(configs) : null;
}

export function* mirrorTopicsOf(image: MetadataImage): Generator<[string, MirrorTopic]> {
  for (const name of image.topicsByName.keys()) {
    const topic = mirrorTopicOf(image, name);
    if (topic !== null) yield [name, topic];
  }
}

/** Whether the topic is mirroring, failed or sealed. */
export function awaitsPromotion(topic: MirrorTopic | null): boolean {
  return topic !== null && topic.state !== "promoted" && topic.state !== "rolled-back";
}

export function mirrorConfigsOf(image: MetadataImage): ConfigsOfResource {
  return configsOf(image, ConfigResourceType.BROKER, MIRROR_RESOURCE);
}

export function ownershipConfigsOf(image: MetadataImage): ConfigsOfResource {
  return configsOf(image, ConfigResourceType.BROKER, MIRROR_OWNERSHIP_RESOURCE);
}

export function mirrorSettingsOf(image: MetadataImage): MirrorSettings | null {
  return settingsIn(mirrorConfigsOf(image));
}

export function mirrorCredentialsOf(image: MetadataImage): string | null {
  return credentialsIn(mirrorConfigsOf(image));
}

/** Whether an ID was issued before the first mirror, so that a source's producer may have it too. */
export function isPreMirrorProducerId(image: MetadataImage, producerId: number): boolean {
  return producerId >= 0 && producerId < MIRROR_PRODUCER_ID_MIN &&
    image.nextProducerId >= MIRROR_PRODUCER_ID_MIN;
}

/** Returns the records that make `wanted` the only mirror keys of a resource. */
export function mirrorConfigRecords(
  image: MetadataImage,
  resourceType: number,
  resourceName: string,
  wanted: ReadonlyMap<string, string>,
): MetadataRecord[] {
  const existing = configsOf(image, resourceType, resourceName);
  return [...new Set([...existing.keys(), ...wanted.keys()])]
    .filter((name) => isMirrorKey(name) && existing.get(name) !== wanted.get(name))
    .map((name) => {
      const value = wanted.get(name) ?? null;
      return metadataRecord("ConfigRecord", 0, { resourceType, resourceName, name, value });
    });
}
