/** Connects the config APIs to a mirror's state, which is not part of any effective configuration. */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../cluster/image/metadata_image.ts";
import { ownershipOf } from "../../cluster/image/mirror_ownership.ts";
import { ConfigSource } from "../../config/broker_config.ts";
import { isMirrorKey, MIRROR_OWNERSHIP } from "../../config/mirror/keys.ts";
import { splitValue } from "../../config/mirror/stored_values.ts";
import type { ConfigEntry } from "./describe.ts";

type MirrorRules = typeof import("../../cluster/mirror/alter_mirror.ts");

let rules: Promise<MirrorRules> | undefined;

/** Only the first call does I/O, so a simulation makes that call before it starts. */
export function loadMirrorRules(): Promise<MirrorRules> {
  return rules ??= import("../../cluster/mirror/alter_mirror.ts");
}

/** Returns the chunks of a topic's `takhin.mirror.state`. */
export function mirrorStateEntries(image: MetadataImage, topic: string): ConfigEntry[] {
  const configSource = ConfigSource.TOPIC_CONFIG;
  return [...configsOf(image, ConfigResourceType.TOPIC, topic)]
    .filter(([name]) => isMirrorKey(name))
    .map(([name, value]) => ({ name, value, readOnly: true, configSource }));
}

/** Returns the chunks of `takhin.mirror.ownership`. */
export function ownershipEntries(image: MetadataImage): ConfigEntry[] {
  const text = JSON.stringify(ownershipOf(image), ["isCutOver", "promoted", "deleted"]);
  return splitValue(MIRROR_OWNERSHIP, text).map(([name, value]) => ({
    name,
    value,
    readOnly: true,
  }));
}
