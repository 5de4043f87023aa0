/** Applies `derivedConfigs` to this node's metadata. */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../cluster/image/metadata_image.ts";
import { canonicalValue } from "../../config/parse.ts";
import { topicConfigKey } from "../../config/topic/topic_config.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import {
  type CopyKind,
  derivedConfigs,
  type DescribedTopic,
  INHERITED_KEYS,
  TIERING,
  type TopicConfigs,
  UPLOAD_LAG,
  withoutConfigs,
} from "../../protocol/derived_topic.ts";

interface Metadata {
  readonly image: MetadataImage;
  readonly config: BrokerConfig;
}

function describe(name: string, { image, config }: Metadata): DescribedTopic {
  const overrides = [...configsOf(image, ConfigResourceType.TOPIC, name)]
    .filter(([key]) => INHERITED_KEYS.includes(key))
    .map(([key, text]) => [key, canonicalValue(key, topicConfigKey(key)!, text)]);
  return {
    name,
    overrides: Object.fromEntries(overrides),
    defaultSizeLimit: config.number("message.max.bytes"),
    // During a rolling upgrade, the controller may not know the config, so it is set only if it has an effect.
    lacksMasking: config.list("takhin.mask.fields").length === 0,
  };
}

/** Returns the configs for a new topic, or those that the topic `existing` lacks. */
export function inheritedConfigs(
  kind: CopyKind,
  sources: readonly string[],
  metadata: Metadata,
  existing?: string,
): TopicConfigs {
  const configs = derivedConfigs(
    kind,
    sources.map((name) => describe(name, metadata)),
    existing === undefined ? undefined : describe(existing, metadata),
  );
  return metadata.config.boolean("takhin.remote.read.only")
    ? withoutConfigs(configs, [TIERING, UPLOAD_LAG])
    : configs;
}
