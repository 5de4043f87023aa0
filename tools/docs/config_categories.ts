/** Assigns each broker config to a section of the configuration reference. */
import { AUTHORIZER_CONFIGS } from "../../config/broker/authorizer.ts";
import { CLEANER_CONFIGS } from "../../config/broker/cleaner.ts";
import { CONNECT_CONFIGS } from "../../config/broker/connect.ts";
import { DEAD_LETTER_BROKER_CONFIGS } from "../../config/broker/dead_letters.ts";
import { ENCRYPTION_CONFIGS } from "../../config/broker/encryption.ts";
import { FETCH_CONFIGS } from "../../config/broker/fetch.ts";
import { GROUP_CLASSIC_CONFIGS } from "../../config/broker/group_classic.ts";
import { GROUP_CONSUMER_CONFIGS } from "../../config/broker/group_consumer.ts";
import { GROUP_SHARE_CONFIGS } from "../../config/broker/group_share.ts";
import { GROUP_STREAMS_CONFIGS } from "../../config/broker/group_streams.ts";
import { HTTP_PROXY_CONFIGS } from "../../config/broker/http_proxies.ts";
import { LOG_CONFIGS } from "../../config/broker/log.ts";
import { LOG_DIR_CONFIGS } from "../../config/broker/log_dirs.ts";
import { METADATA_CONFIGS } from "../../config/broker/metadata.ts";
import { MIRROR_CONFIGS } from "../../config/broker/mirror.ts";
import { NETWORK_CONFIGS } from "../../config/broker/network.ts";
import { NODE_CONFIGS } from "../../config/broker/node.ts";
import { QUORUM_CONFIGS } from "../../config/broker/quorum.ts";
import { QUOTA_CONFIGS } from "../../config/broker/quota.ts";
import { REMOTE_STORAGE_CONFIGS } from "../../config/broker/remote_storage.ts";
import { REMOTE_STORE_CONFIGS } from "../../config/broker/remote_store.ts";
import { REPLICATION_CONFIGS } from "../../config/broker/replication.ts";
import { REPLICATION_THROTTLE_CONFIGS } from "../../config/broker/replication_throttle.ts";
import { REVOCATION_CONFIGS } from "../../config/broker/revocation.ts";
import {
  OAUTH_CLIENT_CONFIGS,
  SECURITY_OAUTH_CONFIGS,
} from "../../config/broker/security_oauth.ts";
import { SECURITY_SASL_CONFIGS } from "../../config/broker/security_sasl.ts";
import { SECURITY_SSL_CONFIGS } from "../../config/broker/security_ssl.ts";
import { SECURITY_TOKEN_CONFIGS } from "../../config/broker/security_tokens.ts";
import { SHARE_COORDINATOR_CONFIGS } from "../../config/broker/share_coordinator.ts";
import { TAKHIN_CONFIGS } from "../../config/broker/takhin.ts";
import { TELEMETRY_METRICS_CONFIGS } from "../../config/broker/telemetry_metrics.ts";
import { TOPIC_CREATION_CONFIGS } from "../../config/broker/topics.ts";
import { TRANSACTION_CONFIGS } from "../../config/broker/transaction.ts";
import type { ConfigKeys } from "../../config/define.ts";
import { STATE_LIMIT_CONFIGS } from "../../config/broker/state_limits.ts";

export interface ConfigCategory {
  readonly title: string;
  readonly declarations: readonly ConfigKeys[];
  /** Keys that belong to this category regardless of where they are declared. */
  readonly pattern?: RegExp;
}

/** In the order of the page. */
export const CATEGORIES: readonly ConfigCategory[] = [
  { title: "Node and listeners", declarations: [NODE_CONFIGS], pattern: /^cluster\.id$/ },
  { title: "Connections and requests", declarations: [NETWORK_CONFIGS, FETCH_CONFIGS] },
  { title: "Topic creation", declarations: [TOPIC_CREATION_CONFIGS] },
  { title: "Log directories", declarations: [LOG_DIR_CONFIGS] },
  {
    title: "Segments, retention and flushing",
    declarations: [LOG_CONFIGS],
    pattern: /^takhin\.acks\./,
  },
  { title: "Log compaction", declarations: [CLEANER_CONFIGS] },
  {
    title: "Tiered storage",
    declarations: [REMOTE_STORAGE_CONFIGS, REMOTE_STORE_CONFIGS],
    pattern: /^log\.local\./,
  },
  { title: "Replication", declarations: [REPLICATION_CONFIGS, REPLICATION_THROTTLE_CONFIGS] },
  { title: "Mirroring", declarations: [MIRROR_CONFIGS] },
  { title: "Metadata quorum", declarations: [QUORUM_CONFIGS, METADATA_CONFIGS] },
  { title: "Consumer groups", declarations: [GROUP_CLASSIC_CONFIGS, GROUP_CONSUMER_CONFIGS] },
  { title: "Share groups", declarations: [GROUP_SHARE_CONFIGS] },
  { title: "Streams groups", declarations: [GROUP_STREAMS_CONFIGS] },
  { title: "Share coordinator", declarations: [SHARE_COORDINATOR_CONFIGS] },
  { title: "Dead-letter topics", declarations: [DEAD_LETTER_BROKER_CONFIGS] },
  {
    title: "Transactions and idempotence",
    declarations: [TRANSACTION_CONFIGS],
    pattern: /^takhin\.transaction\./,
  },
  { title: "Quotas", declarations: [QUOTA_CONFIGS, STATE_LIMIT_CONFIGS] },
  { title: "TLS", declarations: [SECURITY_SSL_CONFIGS] },
  {
    title: "SASL authentication",
    declarations: [SECURITY_SASL_CONFIGS, REVOCATION_CONFIGS],
    pattern: /^(java\.security\.auth\.login\.config|initial\.users)$/,
  },
  { title: "OAuth", declarations: [SECURITY_OAUTH_CONFIGS, OAUTH_CLIENT_CONFIGS] },
  { title: "Delegation tokens", declarations: [SECURITY_TOKEN_CONFIGS] },
  {
    title: "Authorization and audit log",
    declarations: [AUTHORIZER_CONFIGS],
    pattern: /^(authorizer|takhin\.audit)\./,
  },
  { title: "Encryption at rest", declarations: [ENCRYPTION_CONFIGS] },
  { title: "Console and HTTP services", declarations: [TAKHIN_CONFIGS, HTTP_PROXY_CONFIGS] },
  { title: "Kafka Connect", declarations: [CONNECT_CONFIGS] },
  {
    title: "Logging, metrics and health checks",
    declarations: [TELEMETRY_METRICS_CONFIGS],
    pattern: /^takhin\.(log|metrics|health)\./,
  },
];

/** Returns the category of a broker config. Throws if it has none. */
export function findCategory(name: string): ConfigCategory {
  const category = CATEGORIES.find(({ pattern }) => pattern?.test(name)) ??
    CATEGORIES.find(({ declarations }) => declarations.some((keys) => Object.hasOwn(keys, name)));
  if (category !== undefined) return category;
  throw new Error(`${name} has no section in the configuration reference; add it to CATEGORIES`);
}
