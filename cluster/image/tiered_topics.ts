/** Finds the topics that have `remote.storage.enable=true`. */
import {
  configResourceOf,
  ConfigResourceType,
  type ConfigsOfResource,
  type MetadataImage,
} from "./metadata_image.ts";

export interface TieredTopic {
  readonly name: string;
  readonly overrides: ConfigsOfResource;
}

export function* tieredTopics(image: MetadataImage): Generator<TieredTopic, void> {
  for (const [key, overrides] of image.configs) {
    // Values are stored as the client sent them.
    if (overrides.get("remote.storage.enable")?.trim().toLowerCase() !== "true") continue;
    const { type, name } = configResourceOf(key);
    if (type === ConfigResourceType.TOPIC) yield { name, overrides };
  }
}
