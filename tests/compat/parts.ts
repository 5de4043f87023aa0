/** The parts of `compat`, with the data that determines when and at which size each runs. */
import type { KafkaTools } from "./kafka_tools.ts";
import { alerts } from "./parts/alerts.ts";
import { apiVersions } from "./parts/api_versions.ts";
import { compaction } from "./parts/compaction.ts";
import { connect } from "./parts/connect.ts";
import { console } from "./parts/console.ts";
import { consoleApi } from "./parts/console_api.ts";
import { crash } from "./parts/crash.ts";
import { damage } from "./parts/damage.ts";
import { differential } from "./parts/differential.ts";
import { dump } from "./parts/dump.ts";
import { executable } from "./parts/executable.ts";
import { failover } from "./parts/failover.ts";
import { fiveNodes } from "./parts/five_nodes.ts";
import { folders } from "./parts/folders.ts";
import { groups } from "./parts/groups.ts";
import { kerberos } from "./parts/kerberos.ts";
import { logins } from "./parts/logins.ts";
import { matrix } from "./parts/matrix.ts";
import { packages } from "./parts/packages.ts";
import { proxy } from "./parts/proxy.ts";
import { registry } from "./parts/registry.ts";
import { serializers } from "./parts/serializers.ts";
import { snapshots } from "./parts/snapshots.ts";
import { strays } from "./parts/strays.ts";
import { streams } from "./parts/streams.ts";
import { tools } from "./parts/tools.ts";
import { topicSnapshots } from "./parts/topic_snapshots.ts";
import { transactions } from "./parts/transactions.ts";
import type { Report } from "./report.ts";

/**
 * `parallel` parts may run concurrently. `exclusive` parts measure time or need all cores. `last`
 * parts inspect the files that the other parts left.
 */
export type Lane = "beside" | "alone" | "last";

export interface Part {
  /** At small size (`Report.isSmall`), a part runs a sample of its checks. */
  readonly run: (report: Report, kafkaTools: KafkaTools) => Promise<void>;
  readonly lane: Lane;
  /** The expected duration on two busy cores. */
  readonly seconds: { readonly small: number; readonly full: number };
  /** Path prefixes. The part runs at full size if a matching file has changed. */
  readonly protects: readonly string[];
}

/** The slowest parts come first, so that both lanes finish at about the same time. */
export const PARTS: Readonly<Record<string, Part>> = {
  tools: {
    run: tools,
    lane: "beside",
    seconds: { small: 80, full: 250 },
    protects: ["broker/handlers/", "broker/configs/", "cluster/controller/"],
  },
  matrix: {
    run: matrix,
    lane: "beside",
    seconds: { small: 40, full: 210 },
    protects: ["broker/produce/", "broker/fetch/", "protocol/records/", "tests/compat/clients/"],
  },
  failover: {
    run: failover,
    lane: "beside",
    seconds: { small: 120, full: 400 },
    protects: ["cluster/replication/", "coordinator/runtime/", "broker/transactions/"],
  },
  transactions: {
    run: transactions,
    lane: "beside",
    seconds: { small: 80, full: 200 },
    protects: ["coordinator/transaction/", "broker/transactions/", "tests/compat/transactions/"],
  },
  folders: {
    run: folders,
    lane: "beside",
    seconds: { small: 50, full: 165 },
    protects: [
      "storage/",
      "cluster/image/",
      "protocol/metadata_records/",
      "tests/compat/directories/",
    ],
  },
  groups: {
    run: groups,
    lane: "beside",
    seconds: { small: 80, full: 150 },
    protects: ["coordinator/group/", "coordinator/runtime/", "tests/compat/groups/"],
  },
  packages: {
    run: packages,
    lane: "beside",
    seconds: { small: 90, full: 100 },
    protects: ["npm/", "tools/bundle", "tools/staging", "package.json", "main.ts", "mod.ts"],
  },
  executable: {
    run: executable,
    lane: "beside",
    seconds: { small: 60, full: 150 },
    protects: [
      "npm/",
      "tools/compile",
      "tools/staging",
      "tools/targets",
      "tools/executable_payload",
      "tests/executable/",
      "package.json",
      "main.ts",
    ],
  },
  console: {
    run: console,
    lane: "beside",
    seconds: { small: 60, full: 120 },
    protects: ["services/console/", "tests/web/", "server/http/", "server/host"],
  },
  registry: {
    run: registry,
    lane: "beside",
    seconds: { small: 20, full: 20 },
    protects: ["services/registry/"],
  },
  proxy: {
    run: proxy,
    lane: "beside",
    seconds: { small: 15, full: 15 },
    protects: ["services/proxy/", "client/producer/", "client/consumer/"],
  },
  serializers: {
    run: serializers,
    lane: "beside",
    seconds: { small: 15, full: 15 },
    protects: [
      "services/registry/schemas/",
      "services/registry/serdes.ts",
      "tests/compat/serializers/",
    ],
  },
  logins: {
    run: logins,
    lane: "beside",
    seconds: { small: 20, full: 130 },
    protects: ["security/", "broker/authentication/", "lib/tls", "tests/compat/clients/"],
  },
  kerberos: {
    run: kerberos,
    lane: "beside",
    seconds: { small: 10, full: 40 },
    protects: ["lib/gssapi", "security/sasl/gssapi", "security/kerberos_names.ts"],
  },
  streams: {
    run: streams,
    lane: "beside",
    seconds: { small: 50, full: 90 },
    protects: ["coordinator/", "broker/transactions/"],
  },
  alerts: {
    run: alerts,
    lane: "beside",
    seconds: { small: 40, full: 40 },
    protects: ["deploy/prometheus/", "deploy/grafana/", "broker/metrics/", "tests/compat/alerts/"],
  },
  snapshots: {
    run: snapshots,
    lane: "beside",
    seconds: { small: 20, full: 75 },
    protects: ["raft/", "cluster/backup/", "cluster/metadata/stored_image.ts"],
  },
  topic_snapshots: {
    run: topicSnapshots,
    lane: "beside",
    seconds: { small: 30, full: 60 },
    protects: ["storage/backup/"],
  },
  damage: {
    run: damage,
    lane: "beside",
    seconds: { small: 20, full: 45 },
    protects: ["storage/"],
  },
  compaction: {
    run: compaction,
    lane: "beside",
    seconds: { small: 20, full: 40 },
    protects: ["storage/cleaner/"],
  },
  connect: {
    run: connect,
    lane: "beside",
    seconds: { small: 30, full: 30 },
    protects: ["coordinator/group/"],
  },
  console_api: {
    run: consoleApi,
    lane: "beside",
    seconds: { small: 40, full: 135 },
    protects: ["services/console/api/", "services/console/http/", "services/console/state/"],
  },
  strays: {
    run: strays,
    lane: "beside",
    seconds: { small: 15, full: 15 },
    protects: [],
  },
  api_versions: {
    run: apiVersions,
    lane: "beside",
    seconds: { small: 5, full: 5 },
    protects: [],
  },
  crash: {
    run: crash,
    lane: "alone",
    seconds: { small: 20, full: 50 },
    protects: ["storage/", "broker/produce/"],
  },
  five_nodes: {
    run: fiveNodes,
    lane: "alone",
    seconds: { small: 50, full: 370 },
    protects: ["raft/", "cluster/replication/", "cluster/replicas/", "tests/cluster/"],
  },
  differential: {
    run: differential,
    lane: "alone",
    seconds: { small: 60, full: 120 },
    protects: [
      "broker/",
      "coordinator/",
      "protocol/messages/",
      "quota/",
      "tests/compat/differential/",
    ],
  },
  dump: {
    run: dump,
    lane: "last",
    seconds: { small: 50, full: 100 },
    protects: ["cli/dump", "storage/"],
  },
};
