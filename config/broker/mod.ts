/** The declarations of all broker configs. */
import { REPLICATED_INTERNAL_TOPICS, REPLICATED_TOPICS } from "../cluster_defaults.ts";
import type { ConfigKey, ConfigKeys, KeysOfType, NumberType, TextType } from "../define.ts";
import { AUTHORIZER_CONFIGS } from "./authorizer.ts";
import { CLEANER_CONFIGS } from "./cleaner.ts";
import { CONNECT_CONFIGS } from "./connect.ts";
import { DEAD_LETTER_BROKER_CONFIGS } from "./dead_letters.ts";
import { ENCRYPTION_CONFIGS } from "./encryption.ts";
import { FETCH_CONFIGS } from "./fetch.ts";
import { GROUP_CLASSIC_CONFIGS } from "./group_classic.ts";
import { GROUP_CONSUMER_CONFIGS } from "./group_consumer.ts";
import { GROUP_SHARE_CONFIGS } from "./group_share.ts";
import { GROUP_STREAMS_CONFIGS } from "./group_streams.ts";
import { HTTP_PROXY_CONFIGS } from "./http_proxies.ts";
import { LOG_CONFIGS } from "./log.ts";
import { LOG_DIR_CONFIGS } from "./log_dirs.ts";
import { METADATA_CONFIGS } from "./metadata.ts";
import { MIRROR_CONFIGS } from "./mirror.ts";
import { NETWORK_CONFIGS } from "./network.ts";
import { NODE_CONFIGS } from "./node.ts";
import { ONE_NODE_DEFAULTS } from "./one_node_defaults.ts";
import { QUORUM_CONFIGS } from "./quorum.ts";
import { QUOTA_CONFIGS } from "./quota.ts";
import { REMOTE_STORAGE_CONFIGS } from "./remote_storage.ts";
import { REMOTE_STORE_CONFIGS } from "./remote_store.ts";
import { REPLICATION_CONFIGS } from "./replication.ts";
import { REPLICATION_THROTTLE_CONFIGS } from "./replication_throttle.ts";
import { REVOCATION_CONFIGS } from "./revocation.ts";
import { OAUTH_CLIENT_CONFIGS, SECURITY_OAUTH_CONFIGS } from "./security_oauth.ts";
import { SECURITY_SASL_CONFIGS } from "./security_sasl.ts";
import { SECURITY_SSL_CONFIGS } from "./security_ssl.ts";
import { SECURITY_TOKEN_CONFIGS } from "./security_tokens.ts";
import { SHARE_COORDINATOR_CONFIGS } from "./share_coordinator.ts";
import { TAKHIN_CONFIGS } from "./takhin.ts";
import { TELEMETRY_METRICS_CONFIGS } from "./telemetry_metrics.ts";
import { TOPIC_CREATION_CONFIGS } from "./topics.ts";
import { TRANSACTION_CONFIGS } from "./transaction.ts";
import { STATE_LIMIT_CONFIGS } from "./state_limits.ts";

/** Kafka's broker configs, with Kafka's defaults. */
export const KAFKA_BROKER_CONFIGS = {
  ...CLEANER_CONFIGS,
  ...DEAD_LETTER_BROKER_CONFIGS,
  ...FETCH_CONFIGS,
  ...GROUP_CLASSIC_CONFIGS,
  ...GROUP_CONSUMER_CONFIGS,
  ...GROUP_SHARE_CONFIGS,
  ...GROUP_STREAMS_CONFIGS,
  ...LOG_CONFIGS,
  ...LOG_DIR_CONFIGS,
  ...METADATA_CONFIGS,
  ...NETWORK_CONFIGS,
  ...NODE_CONFIGS,
  ...QUORUM_CONFIGS,
  ...QUOTA_CONFIGS,
  ...REMOTE_STORAGE_CONFIGS,
  ...REPLICATION_CONFIGS,
  ...SECURITY_OAUTH_CONFIGS,
  ...SECURITY_SASL_CONFIGS,
  ...SECURITY_SSL_CONFIGS,
  ...SECURITY_TOKEN_CONFIGS,
  ...SHARE_COORDINATOR_CONFIGS,
  ...TELEMETRY_METRICS_CONFIGS,
  ...TOPIC_CREATION_CONFIGS,
  ...TRANSACTION_CONFIGS,
} as const satisfies ConfigKeys;

const ALL_CONFIGS = {
  ...KAFKA_BROKER_CONFIGS,
  ...AUTHORIZER_CONFIGS,
  ...CONNECT_CONFIGS,
  ...ENCRYPTION_CONFIGS,
  ...STATE_LIMIT_CONFIGS,
  ...HTTP_PROXY_CONFIGS,
  ...REMOTE_STORE_CONFIGS,
  ...REPLICATION_THROTTLE_CONFIGS,
  ...MIRROR_CONFIGS,
  ...OAUTH_CLIENT_CONFIGS,
  ...REVOCATION_CONFIGS,
  ...TAKHIN_CONFIGS,
} as const satisfies ConfigKeys;

/** Kafka's and Takhin's broker configs, with Takhin's defaults. */
export const BROKER_CONFIGS: Readonly<Record<keyof typeof ALL_CONFIGS, ConfigKey>> = withDefaults(
  ALL_CONFIGS,
  ONE_NODE_DEFAULTS,
);

/** The defaults for a single node, for several voters, and for three or more brokers. */
export const DEFAULTS = defaultValues(BROKER_CONFIGS);
export const QUORUM_DEFAULTS: ReadonlyMap<string, string> = new Map([
  ...DEFAULTS,
  ...Object.entries(REPLICATED_INTERNAL_TOPICS),
]);
export const CLUSTER_DEFAULTS: ReadonlyMap<string, string> = new Map([
  ...DEFAULTS,
  ...Object.entries(REPLICATED_TOPICS),
]);

export type BrokerConfigName = keyof typeof BROKER_CONFIGS;

/** Config names by type, so that reading a key as the wrong type does not compile. */
export type BrokerNumberName = KeysOfType<typeof ALL_CONFIGS, NumberType>;
export type BrokerTextName = KeysOfType<typeof ALL_CONFIGS, TextType>;
export type BrokerBooleanName = KeysOfType<typeof ALL_CONFIGS, "boolean">;
export type BrokerListName = KeysOfType<typeof ALL_CONFIGS, "list">;

function withDefaults<Name extends string>(
  declared: Readonly<Record<Name, ConfigKey>>,
  defaults: { readonly [N in Name]?: string },
): Readonly<Record<Name, ConfigKey>> {
  const keys: Record<Name, ConfigKey> = { ...declared };
  for (const [name, value] of Object.entries(defaults) as [Name, string][]) {
    keys[name] = { ...declared[name], default: value };
  }
  return keys;
}

function defaultValues(keys: ConfigKeys): ReadonlyMap<string, string> {
  return new Map(
    Object.entries(keys).flatMap(([name, key]) =>
      typeof key.default === "string" ? [[name, key.default]] : []
    ),
  );
}
