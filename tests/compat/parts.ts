/** The parts of `compat`, with the data that determines when and at which size each runs. */
import { credentials, dedicatedCredentials } from "./credentials/drill.ts";
import { disaster } from "./disaster/drill.ts";
import { grayFailures } from "./gray_failures/mod.ts";
import { inPlace } from "./in_place/mod.ts";
import { upgrade } from "./in_place/upgrade.ts";
import { incidents } from "./incidents/mod.ts";
import type { KafkaTools } from "./kafka_tools.ts";
import type { Lane } from "./lanes.ts";
import { mirrorAccess } from "./mirror/access.ts";
import { mirror } from "./mirror/mod.ts";
import { orm } from "./orm/mod.ts";
import { alerts } from "./parts/alerts.ts";
import { apiVersions } from "./parts/api_versions.ts";
import { compaction } from "./parts/compaction.ts";
import { connect } from "./parts/connect.ts";
import { connectRest } from "./parts/connect_rest.ts";
import { console } from "./parts/console.ts";
import { consoleApi } from "./parts/console_api.ts";
import { crash } from "./parts/crash.ts";
import { corruption } from "./parts/corruption.ts";
import { debezium } from "./parts/debezium.ts";
import { differential } from "./parts/differential.ts";
import { dumpLog } from "./parts/dump_log.ts";
import { executable } from "./parts/executable.ts";
import { failover } from "./parts/failover.ts";
import { fiveNodes } from "./parts/five_nodes.ts";
import { flink } from "./parts/flink.ts";
import { directories } from "./parts/directories.ts";
import { groups } from "./parts/groups.ts";
import { kafkaReleases } from "./parts/kafka_releases.ts";
import { kerberos } from "./parts/kerberos.ts";
import { authentication } from "./parts/authentication.ts";
import { libraries } from "./parts/libraries.ts";
import { matrix } from "./parts/matrix.ts";
import { operator } from "./parts/operator.ts";
import { packages } from "./parts/packages.ts";
import { proxy } from "./parts/proxy.ts";
import { registry } from "./parts/registry.ts";
import { serializers } from "./parts/serializers.ts";
import { metadataSnapshots } from "./parts/metadata_snapshots.ts";
import { mixedGroups } from "./parts/mixed_groups.ts";
import { shareGroups } from "./parts/share_groups.ts";
import { site } from "./parts/site.ts";
import { sso } from "./sso/mod.ts";
import { strayLogs } from "./parts/stray_logs.ts";
import { streams } from "./parts/streams.ts";
import { streamsFaults } from "./parts/streams_faults.ts";
import { streamsGroups } from "./parts/streams_groups.ts";
import { streamsOracle } from "./parts/streams_oracle.ts";
import { tables } from "./parts/tables.ts";
import { tiered } from "./parts/tiered.ts";
import { toolchains } from "./parts/toolchains.ts";
import { tools } from "./parts/tools.ts";
import { topicSnapshots } from "./parts/topic_snapshots.ts";
import { transactionalProducer } from "./parts/transactional_producer.ts";
import { transactions } from "./parts/transactions.ts";
import type { Report } from "./report.ts";

export interface Part {
  /** At small size (`Report.isSmall`), a part runs a sample of its checks. */
  readonly run: (report: Report, kafkaTools: KafkaTools) => Promise<void>;
  readonly lane: Lane;
  /** The expected duration on two busy cores. */
  readonly seconds: { readonly small: number; readonly full: number };
  /** Whether CI runs the part only on some commits. See `chooseRotating`. */
  readonly rotates?: true;
  /** Path prefixes. The part has priority if a matching file has changed. */
  readonly protects: readonly string[];
}

/** The code that all HTTP services run on. */
const HTTP_SERVICES = [
  "server/http/",
  "server/host/",
  "server/service_host.ts",
  "services/host",
  "services/http/",
];

/** The slowest parts come first, so that the lanes finish at about the same time. */
export const PARTS: Readonly<Record<string, Part>> = {
  five_nodes: {
    run: fiveNodes,
    lane: "parallel",
    seconds: { small: 15, full: 255 },
    protects: ["raft/", "cluster/replication/", "cluster/replicas/", "tests/cluster/"],
  },
  tools: {
    run: tools,
    lane: "parallel",
    rotates: true,
    seconds: { small: 115, full: 420 },
    protects: [
      "broker/handlers/",
      "broker/configs/",
      "cluster/controller/",
      "cluster/log_dirs/",
      "server/dynamic_configs.ts",
    ],
  },
  matrix: {
    run: matrix,
    lane: "parallel",
    seconds: { small: 60, full: 335 },
    protects: ["broker/produce/", "broker/fetch/", "protocol/records/", "tests/compat/clients/"],
  },
  tables: {
    run: tables,
    lane: "parallel",
    seconds: { small: 110, full: 2400 },
    protects: [
      "docs/connect/iceberg-sink.md",
      "connect/bucket/",
      "connect/tables/",
      "connect/connectors/iceberg/",
      "connect/connectors/s3/",
      "tests/compat/tables/",
      "tests/support/connect/iceberg/",
    ],
  },
  failover: {
    run: failover,
    lane: "parallel",
    rotates: true,
    seconds: { small: 45, full: 865 },
    protects: [
      "cluster/replication/",
      "coordinator/runtime/",
      "broker/transactions/",
      "server/node_coordinators.ts",
    ],
  },
  transactions: {
    run: transactions,
    lane: "parallel",
    seconds: { small: 40, full: 305 },
    protects: ["coordinator/transaction/", "broker/transactions/", "tests/compat/transactions/"],
  },
  directories: {
    run: directories,
    lane: "parallel",
    rotates: true,
    seconds: { small: 75, full: 745 },
    protects: [
      "storage/",
      "cluster/image/",
      "cluster/log_dirs/",
      "server/node_storage.ts",
      "server/open_directories.ts",
      "protocol/metadata_records/",
      "tests/compat/directories/",
    ],
  },
  groups: {
    run: groups,
    lane: "parallel",
    seconds: { small: 20, full: 505 },
    protects: ["coordinator/group/", "coordinator/runtime/", "tests/compat/groups/"],
  },
  share_groups: {
    run: shareGroups,
    lane: "parallel",
    seconds: { small: 30, full: 160 },
    protects: [
      "broker/share/",
      "coordinator/share/",
      "coordinator/group/share/",
      "tests/compat/share/",
      "tests/compat/directories/share_",
    ],
  },
  packages: {
    run: packages,
    lane: "parallel",
    rotates: true,
    seconds: { small: 100, full: 345 },
    protects: [
      "npm/",
      "docs/start/quickstart.md",
      "docs/start/testing.md",
      "tools/bundle",
      "tools/staging",
      "package.json",
      "main.ts",
      "mod.ts",
      "server/launch_broker",
      "server/start",
      "server/local_cluster/",
    ],
  },
  libraries: {
    run: libraries,
    lane: "parallel",
    seconds: { small: 100, full: 275 },
    protects: ["sdk/", "client/share/", "npm/", "package.json", "tests/compat/libraries/"],
  },
  toolchains: {
    run: toolchains,
    lane: "parallel",
    rotates: true,
    seconds: { small: 90, full: 90 },
    protects: ["npm/", "package.json", "lib/compression/portable/", "tests/compat/toolchains/"],
  },
  site: {
    run: site,
    lane: "parallel",
    rotates: true,
    seconds: { small: 100, full: 100 },
    // Most commits change a page, and the quick tests already check its links.
    protects: ["tools/docs/site/", "tests/compat/site/"],
  },
  "streams-faults": {
    run: streamsFaults,
    lane: "parallel",
    rotates: true,
    seconds: { small: 50, full: 805 },
    protects: [
      "sdk/streams/cluster/",
      "sdk/streams/runtime/",
      "sdk/streams/state/",
      "tests/compat/streams_library/faults/",
    ],
  },
  mixed_groups: {
    run: mixedGroups,
    lane: "parallel",
    seconds: { small: 30, full: 80 },
    protects: ["client/consumer/", "sdk/client/consumer/", "tests/compat/groups/"],
  },
  "transactional-producer": {
    run: transactionalProducer,
    lane: "parallel",
    seconds: { small: 20, full: 25 },
    protects: ["client/producer/", "client/consumer/"],
  },
  kafka_releases: {
    run: kafkaReleases,
    lane: "parallel",
    seconds: { small: 15, full: 240 },
    protects: ["client/versions/"],
  },
  mirror: {
    run: mirror,
    lane: "parallel",
    seconds: { small: 20, full: 360 },
    protects: ["client/mirror/", "server/mirror/", "docs/start/migrate-from-kafka.md"],
  },
  "mirror-access": {
    run: mirrorAccess,
    lane: "parallel",
    rotates: true,
    seconds: { small: 140, full: 140 },
    protects: ["client/mirror/check/", "docs/start/migrate-from-kafka.md"],
  },
  executable: {
    run: executable,
    lane: "parallel",
    rotates: true,
    seconds: { small: 55, full: 540 },
    protects: [
      "npm/",
      "tools/compile",
      "tools/staging",
      "tools/targets",
      "tools/executable_payload",
      "lib/os/runtime.ts",
      "server/local_cluster/",
      "tests/executable/",
      "package.json",
      "main.ts",
    ],
  },
  console: {
    run: console,
    lane: "parallel",
    seconds: { small: 50, full: 730 },
    protects: ["services/console/", "services/records/", "tests/web/", ...HTTP_SERVICES],
  },
  sso: {
    run: sso,
    lane: "parallel",
    seconds: { small: 1, full: 270 },
    protects: [
      "docs/security/oauth.md",
      "docs/security/sso.md",
      "config/security/token_roles.ts",
      "server/http/",
      "services/console/web/data/",
      "tests/compat/sso/",
    ],
  },
  registry: {
    run: registry,
    lane: "parallel",
    seconds: { small: 5, full: 15 },
    protects: ["services/registry/", "lib/avro/", "lib/text/json_tree.ts", ...HTTP_SERVICES],
  },
  proxy: {
    run: proxy,
    lane: "parallel",
    seconds: { small: 15, full: 20 },
    protects: ["services/proxy/", "client/producer/", "client/consumer/", ...HTTP_SERVICES],
  },
  serializers: {
    run: serializers,
    lane: "parallel",
    seconds: { small: 30, full: 60 },
    protects: [
      "services/registry/schemas/",
      "lib/avro/",
      "services/registry/serdes.ts",
      "services/proxy/records/",
      "services/console/records/",
      "services/records/",
      "cli/records/",
      "tests/compat/serializers/",
    ],
  },
  authentication: {
    run: authentication,
    lane: "parallel",
    seconds: { small: 10, full: 120 },
    protects: [
      "security/",
      "broker/authentication/",
      "lib/tls/",
      "server/node_security.ts",
      "server/dynamic_security.ts",
      "tests/compat/clients/",
    ],
  },
  kerberos: {
    run: kerberos,
    lane: "parallel",
    seconds: { small: 15, full: 245 },
    protects: [
      "lib/crypto/gssapi",
      "security/sasl/gssapi",
      "security/sasl/kerberos_",
      "security/kerberos_names.ts",
    ],
  },
  streams: {
    run: streams,
    lane: "parallel",
    rotates: true,
    seconds: { small: 55, full: 130 },
    protects: ["coordinator/", "broker/transactions/"],
  },
  streams_groups: {
    run: streamsGroups,
    lane: "parallel",
    seconds: { small: 15, full: 145 },
    protects: [
      "coordinator/group/streams/",
      "coordinator/group/modern/",
      "tests/compat/streams_groups/",
    ],
  },
  "streams-oracle": {
    run: streamsOracle,
    lane: "parallel",
    seconds: { small: 12, full: 300 },
    protects: ["sdk/streams/", "tests/compat/streams_library/oracle/"],
  },
  alerts: {
    run: alerts,
    lane: "parallel",
    rotates: true,
    seconds: { small: 40, full: 40 },
    protects: [
      "deploy/prometheus/",
      "deploy/grafana/",
      "metrics/",
      "broker/metrics/",
      "server/monitoring/",
      "tests/compat/alerts/",
    ],
  },
  disaster: {
    run: disaster,
    lane: "parallel",
    rotates: true,
    seconds: { small: 70, full: 70 },
    protects: ["cluster/remote_restore/", "server/connect/", "connect/connectors/s3/"],
  },
  credentials: {
    run: credentials,
    lane: "parallel",
    rotates: true,
    seconds: { small: 110, full: 390 },
    protects: [
      "broker/authentication/",
      "security/tls/",
      "security/sasl/",
      "server/node_security.ts",
      "server/catch_up.ts",
      "server/node_encryption.ts",
    ],
  },
  credentials_dedicated: {
    run: dedicatedCredentials,
    lane: "parallel",
    rotates: true,
    seconds: { small: 180, full: 400 },
    protects: ["broker/authentication/", "security/tls/", "server/node_security.ts"],
  },
  upgrade: {
    run: upgrade,
    lane: "parallel",
    rotates: true,
    seconds: { small: 130, full: 260 },
    protects: [
      "protocol/metadata_records/",
      "peers/",
      "coordinator/share/",
      "connect/store/",
      "storage/remote/",
      "tests/compat/in_place/",
    ],
  },
  flink: {
    run: flink,
    lane: "parallel",
    rotates: true,
    seconds: { small: 45, full: 90 },
    protects: ["coordinator/transaction/", "tests/support/flink/"],
  },
  tiered: {
    run: tiered,
    lane: "parallel",
    rotates: true,
    seconds: { small: 30, full: 30 },
    protects: ["cluster/tiering/", "storage/remote/", "lib/object_store/"],
  },
  metadata_snapshots: {
    run: metadataSnapshots,
    lane: "parallel",
    seconds: { small: 25, full: 75 },
    protects: ["raft/", "cluster/backup/", "cluster/metadata/"],
  },
  topic_snapshots: {
    run: topicSnapshots,
    lane: "parallel",
    rotates: true,
    seconds: { small: 35, full: 40 },
    protects: ["storage/backup/", "cluster/backup/", "cli/commands/snapshot/"],
  },
  operator: {
    run: operator,
    lane: "parallel",
    rotates: true,
    seconds: { small: 45, full: 120 },
    protects: [
      "storage/",
      "cluster/log_dirs/",
      "cluster/repair/",
      "cluster/replicas/",
      "tests/compat/operator/",
    ],
  },
  corruption: {
    run: corruption,
    lane: "parallel",
    rotates: true,
    seconds: { small: 30, full: 75 },
    protects: ["storage/"],
  },
  compaction: {
    run: compaction,
    lane: "parallel",
    seconds: { small: 20, full: 40 },
    protects: ["storage/cleaner/"],
  },
  connect: {
    run: connect,
    lane: "parallel",
    rotates: true,
    seconds: { small: 35, full: 35 },
    protects: ["coordinator/group/"],
  },
  connect_rest: {
    run: connectRest,
    lane: "parallel",
    rotates: true,
    seconds: { small: 55, full: 55 },
    protects: [
      "services/connect/",
      "connect/store/",
      "connect/validation/",
      "tests/compat/connect/",
    ],
  },
  debezium: {
    run: debezium,
    lane: "parallel",
    rotates: true,
    seconds: { small: 30, full: 70 },
    protects: [
      "connect/connectors/postgres/source/",
      "connect/converters/",
      "lib/avro/",
      "lib/text/json_tree.ts",
      "connect/transforms/debezium/",
      "tests/compat/connect/avro_registry.ts",
      "tests/compat/connect/debezium_",
      "tests/support/connect/cdc/",
    ],
  },
  orm: {
    run: orm,
    lane: "parallel",
    rotates: true,
    seconds: { small: 130, full: 360 },
    protects: [
      "connect/connectors/postgres/",
      "docs/connect/copy-database.md",
      "tests/compat/orm/",
    ],
  },
  console_api: {
    run: consoleApi,
    lane: "parallel",
    rotates: true,
    seconds: { small: 20, full: 125 },
    protects: [
      "services/console/api/",
      "services/console/http/",
      "services/console/state/",
      "services/http/",
    ],
  },
  stray_logs: {
    run: strayLogs,
    lane: "parallel",
    seconds: { small: 15, full: 15 },
    protects: ["storage/manager/", "cluster/log_dirs/"],
  },
  api_versions: {
    run: apiVersions,
    lane: "parallel",
    seconds: { small: 5, full: 5 },
    protects: [],
  },
  crash: {
    run: crash,
    lane: "exclusive",
    seconds: { small: 20, full: 60 },
    protects: ["storage/", "broker/produce/"],
  },
  gray_failures: {
    run: grayFailures,
    lane: "exclusive",
    rotates: true,
    seconds: { small: 50, full: 1150 },
    protects: [
      "peers/",
      "server/node_peers.ts",
      "cluster/peer_monitor.ts",
      "cli/commands/cluster/",
      "tests/compat/gray_failures/",
      "tests/support/network/",
    ],
  },
  in_place: {
    run: inPlace,
    lane: "exclusive",
    rotates: true,
    seconds: { small: 160, full: 1780 },
    protects: [
      "raft/",
      "peers/",
      "cluster/controller/",
      "cluster/partition_change.ts",
      "broker/lifecycle/",
      "tests/compat/in_place/",
    ],
  },
  incidents: {
    run: incidents,
    lane: "exclusive",
    rotates: true,
    seconds: { small: 90, full: 270 },
    protects: [
      "deploy/prometheus/",
      "deploy/grafana/",
      "server/monitoring/",
      "tests/compat/incidents/",
    ],
  },
  differential: {
    run: differential,
    lane: "exclusive",
    seconds: { small: 70, full: 240 },
    protects: [
      "broker/",
      "coordinator/",
      "protocol/messages/",
      "quota/",
      "tests/compat/differential/",
    ],
  },
  dump_log: {
    run: dumpLog,
    lane: "last",
    seconds: { small: 5, full: 40 },
    protects: ["cli/commands/dump_log.ts", "storage/"],
  },
};
