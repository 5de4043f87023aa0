/**
 * Every API and command that depends on offsets, sizes or records, and what it reports during an
 * outage.
 */
import { ScrapedMetrics } from "../../support/scraped_metrics.ts";
import { run } from "../../../cli/testing/run.ts";
import { LiveClient } from "../../../services/console/live/testing/live_client.ts";
import type { LiveMessage } from "../../../services/console/api/live.ts";
import { COMMITTED, type OutageCluster, RECORDS_PER_PARTITION } from "./cluster.ts";

// deno-lint-ignore no-explicit-any -- Each row selects the fields that it expects.
type Json = any;

/** `expected` names a subset of the fields of the result. Arrays are compared in full. */
export type Probe = readonly [name: string, read: () => Promise<unknown>, expected: unknown];

/** The response body, with the HTTP status as `status`. */
export async function request(url: string, method = "GET", body?: unknown): Promise<Json> {
  const response = await fetch(url, {
    method,
    ...(body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
  });
  return { ...await response.json(), status: response.status };
}

const failure = (name: string) => ({ status: 503, error: { name } });
const NO_LEADER = failure("LEADER_NOT_AVAILABLE");
const NO_COORDINATOR = failure("COORDINATOR_NOT_AVAILABLE");
const PROXY_RETRIABLE = { status: 500, error_code: 50003 };

/**
 * The values that are still known while the brokers `down` are unavailable. Broker N leads
 * partition N - 1 of `orders`.
 */
function expectedWithout(down: readonly number[]) {
  const available = 3 - down.length;
  const unavailablePartitions = down.map((id) => id - 1);
  return {
    unavailablePartitions,
    records: available * RECORDS_PER_PARTITION,
    lag: available * (RECORDS_PER_PARTITION - COMMITTED),
    unavailableByTopic: [{ topic: "orders", partitions: unavailablePartitions }],
  };
}

/** Builders for the probes of the console's REST, gRPC and WebSocket APIs. */
function probeBuilders(url: string) {
  const api = (method: string, path: string, expected: unknown, body?: unknown): Probe => [
    `${method} ${path} ${JSON.stringify(body) ?? ""}`,
    () => request(`${url}/api/v1${path}`, method, body),
    expected,
  ];
  // On a busy machine, node 2 may miss the short deadline for reports too.
  const missesThird = (path: string): Probe => [
    `GET ${path}`,
    async () => (await request(`${url}/api/v1${path}`)).missingNodes.includes(3),
    true,
  ];
  const grpc = (method: string, body: unknown, expected: unknown): Probe => [
    `gRPC ${method}`,
    () => request(`${url}/takhin.console.v1.${method}`, "POST", body),
    expected,
  ];
  const live = (subscribe: string, type: LiveMessage["type"], expected: unknown): Probe => [
    `WebSocket ${subscribe}`,
    async () => {
      await using client = await LiveClient.connect(url);
      client.send({ subscribe });
      return await client.next(type);
    },
    expected,
  ];
  return { api, missesThird, grpc, live };
}

function topicProbes(cluster: OutageCluster, down: readonly number[]): Probe[] {
  const { api, grpc, live } = probeBuilders(cluster.url);
  const { billing } = cluster.groups;
  const { unavailablePartitions, records, lag } = expectedWithout(down);
  const orders = {
    name: "orders",
    records,
    bytes: null,
    recordsPerSecond: null,
    unavailablePartitions,
  };
  const lost = { name: "lost", records: null, bytes: null, unavailablePartitions: [0] };
  const healthy = {
    name: "healthy",
    records: RECORDS_PER_PARTITION,
    unavailablePartitions: [],
    groups: null,
    unavailableCoordinators: down,
  };
  const page = { isAtEnd: false, unavailablePartitions };
  return [
    api("GET", "/topics", { items: [healthy, lost, orders] }),
    api("GET", "/topics?sort=records&order=asc", { items: [healthy, orders, lost] }),
    api("GET", "/topics/orders", { ...orders, slowestGroup: { groupId: billing, lag } }),
    api("GET", "/topics/lost", { ...lost, partitionDetails: [{ beginning: null, end: null }] }),
    api("GET", "/topics/orders/producers", { unavailablePartitions }),
    api("GET", "/topics/orders/records", { ...page, items: Array(records).fill({}) }),
    api("GET", "/topics/orders/records?from=oldest", page),
    api("GET", "/topics/orders/records?time=0", page),
    api("GET", "/topics/orders/records?partition=0", { isAtEnd: true, unavailablePartitions: [] }),
    api("GET", "/topics/lost/records", { items: [], isAtEnd: false, next: "newest~0.end" }),
    api("GET", "/topics/lost/records/0/0", NO_LEADER),
    api("DELETE", "/topics/lost?dryRun=true", {
      ...lost,
      warnings: [{ code: "incompletePreview" }],
      usedBy: { groups: [{ lag: null }], activeProducers: null },
      dataLoss: [{ records: null, bytes: null, isComplete: false, areGroupsComplete: false }],
    }),
    api("DELETE", "/topics/healthy?dryRun=true", {
      usedBy: { groupCount: null, unavailableCoordinators: down },
    }),
    api("DELETE", "/topics/orders/records", NO_LEADER),
    grpc("TopicService/GetTopic", { topic: "lost" }, {
      records: undefined,
      unavailablePartitions: [0],
    }),
    grpc("RecordService/ListRecords", { topic: "orders" }, { unavailablePartitions }),
    live("topic:lost", "changes", { changes: lost }),
    live("records:lost", "error", { error: NO_LEADER.error }),
  ];
}

function coordinatorProbes(cluster: OutageCluster, down: readonly number[]): Probe[] {
  const { api, grpc, live } = probeBuilders(cluster.url);
  const { groups: { billing, stranded, remote }, transactionalId } = cluster;
  const { lag, unavailableByTopic } = expectedWithout(down);
  const billingRow = {
    groupId: billing,
    lag,
    trend: null,
    unavailablePartitions: unavailableByTopic,
  };
  const strandedRow = { groupId: stranded, lag: null, lagSeconds: null };
  const groups = { items: [billingRow, strandedRow], unavailableCoordinators: down };
  const targets = [{ to: "earliest" }, { to: "latest" }, { to: "time", timestamp: 0 }, {
    to: "shift",
    by: "1",
  }, { to: "offset", offset: "1" }];
  return [
    api("GET", "/groups?sort=lag&order=asc", groups),
    api("GET", "/topics/healthy/groups", { items: [], unavailableCoordinators: down }),
    api("GET", `/groups/${billing}`, billingRow),
    api("GET", `/groups/${stranded}`, { ...strandedRow, partitions: [{ end: null, lag: null }] }),
    api("GET", `/groups/${billing}/history`, {
      samples: [],
      unavailablePartitions: unavailableByTopic,
    }),
    api("GET", `/groups/${remote}`, NO_COORDINATOR),
    api("DELETE", `/groups/${remote}?dryRun=true`, NO_COORDINATOR),
    ...targets.map((target) =>
      api("POST", `/groups/${billing}/offsets`, NO_LEADER, { targets: [target] })
    ),
    api("GET", "/transactions", { items: [], unavailableCoordinators: down }),
    api("DELETE", `/transactions/${transactionalId}`, NO_COORDINATOR),
    grpc("GroupService/ListGroups", {}, {
      items: [{ lag: String(lag), unavailablePartitions: unavailableByTopic }, { lag: undefined }],
      unavailableCoordinators: down,
    }),
    live("groups", "list", groups),
    live(`group:${remote}`, "unavailable", { error: NO_COORDINATOR.error }),
  ];
}

export function consoleProbes(cluster: OutageCluster, down: readonly number[]): Probe[] {
  const { api, missesThird } = probeBuilders(cluster.url);
  return [
    api("GET", "/availability", {
      unavailableBrokers: down,
      unavailablePartitionCount: 1 + 3 * down.length,
    }),
    api("GET", "/cluster", { groups: 2, unavailableCoordinators: down, missingNodes: down }),
    ...["/history", "/clients"].map(missesThird),
    ...topicProbes(cluster, down),
    ...coordinatorProbes(cluster, down),
  ];
}

export function proxyAndMetricProbes(cluster: OutageCluster): Probe[] {
  const { url, clusterId, groups: { billing, stranded, remote } } = cluster;
  const proxy = (
    path: string,
    expected: unknown,
  ): Probe => [`proxy ${path}`, () => request(`${url}/proxy${path}`), expected];
  const v3 = `/v3/clusters/${clusterId}`;
  const groups = `${v3}/consumer-groups`;
  const lagMetrics = async () => {
    const scraped = await ScrapedMetrics.from(
      url,
      "?name[]=kafka_consumergroup_lag_sum&name[]=takhin_consumergroup_lag_unknown_partitions",
    );
    return [...scraped.values.keys()].sort();
  };
  const unknown = (group: string, topic: string) =>
    `takhin_consumergroup_lag_unknown_partitions{consumergroup="${group}",topic="${topic}"}`;
  return [
    proxy("/topics/lost/partitions/0/offsets", PROXY_RETRIABLE),
    proxy(`${v3}/topics/lost/partitions/0/offset`, PROXY_RETRIABLE),
    proxy(groups, PROXY_RETRIABLE),
    proxy(`${groups}/${remote}`, PROXY_RETRIABLE),
    proxy(`${groups}/${billing}/lag-summary`, PROXY_RETRIABLE),
    proxy(`${groups}/${billing}/lags`, PROXY_RETRIABLE),
    proxy(`${groups}/${billing}/lags/orders/partitions/2`, PROXY_RETRIABLE),
    proxy(`${groups}/${billing}/lags/orders/partitions/0`, {
      lag: RECORDS_PER_PARTITION - COMMITTED,
    }),
    ["lag metrics", lagMetrics, [unknown(billing, "orders"), unknown(stranded, "lost")]],
  ];
}

/** These capture the process's output, so they must run one at a time. */
export function commandProbes(cluster: OutageCluster, down: readonly number[]): Probe[] {
  const { address, groups: { billing, stranded } } = cluster;
  const command = (line: string, expected: unknown): Probe => [line, async () => {
    const { code, out, err } = await run(...line.split(" "), "-b", address);
    const printed = out.split("\n").filter(Boolean).map((each) => JSON.parse(each));
    return { code, printed, error: /[A-Z_]{10,}/.exec(err)?.[0] };
  }, expected];
  const offline = Array(1 + 3 * down.length).fill({ leader: null });
  return [
    // With a controller, the status is that of the metadata, in which a hung broker is not fenced yet.
    ...(down.length > 1
      ? [command("cluster status --json", { printed: [{ controller: null, offline }] })]
      : []),
    command("group list --json", {
      code: 1,
      printed: [{ group: billing }, { group: stranded }],
      error: "COORDINATOR_NOT_AVAILABLE",
    }),
    command(`group describe ${billing} --json`, {
      code: 1,
      printed: [{ unavailablePartitions: expectedWithout(down).unavailableByTopic }],
      error: "LEADER_NOT_AVAILABLE",
    }),
    command(`group reset-offsets ${billing} --all-topics --to-latest --execute`, {
      code: 1,
      printed: [],
      error: "LEADER_NOT_AVAILABLE",
    }),
  ];
}
