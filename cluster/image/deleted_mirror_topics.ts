/**
 * Deleting a mirror topic restarts its copy. A running client would auto-create a local topic with that
 * name first, so the names are stored in a hidden config until the copy, a poll after the cutover, or `mirror stop`.
 */
import { joinValue, splitValue } from "../../config/mirror/stored_values.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "./metadata_image.ts";
import { cachedByConfigs, mirrorConfigRecords } from "./mirror_topics.ts";

export const DELETED_MIRROR_TOPICS_RESOURCE = "-5";
const KEY = "takhin.mirror.deleted.topics";
/** The oldest names are dropped first. */
const NAMES_MAX = 10_000;

const namesIn = cachedByConfigs((configs) => new Set(joinValue(KEY, configs)?.split(",")));

export function deletedMirrorTopicsOf(image: MetadataImage): ReadonlySet<string> {
  return namesIn(configsOf(image, ConfigResourceType.BROKER, DELETED_MIRROR_TOPICS_RESOURCE));
}

export function deletedNamesRecords(
  image: MetadataImage,
  names: readonly string[],
): MetadataRecord[] {
  const wanted = new Map(names.length === 0 ? [] : splitValue(KEY, names.slice(-NAMES_MAX).join()));
  return mirrorConfigRecords(
    image,
    ConfigResourceType.BROKER,
    DELETED_MIRROR_TOPICS_RESOURCE,
    wanted,
  );
}
