/** Lists and describes connectors. Only the class and the dead-letter topic are taken from a config. */
import type { StoredConnector } from "../../../../connect/store/connector.ts";
import { canonicalJson } from "../../../../connect/store/offset_records.ts";
import { sinkGroupId } from "../../../../connect/tasks/task.ts";
import { isRetriableError } from "../../../../client/cluster.ts";
import { hasPermission, isOwner, requirePermission } from "../../../connect/core/authorization.ts";
import { listConnectors, unreadableConnectors } from "../../../connect/core/configs.ts";
import { type ConnectContext, findConnector } from "../../../connect/core/context.ts";
import { connectorNotFound } from "../../../connect/core/errors.ts";
import { connectorOffsets } from "../../../connect/core/offsets.ts";
import { listSnapshots } from "../../../connect/core/snapshots.ts";
import { activeTopics, readStatuses } from "../../../connect/core/statuses.ts";
import { visibleConfig } from "../../../connect/core/visible_config.ts";
import { topicNameProblem } from "../../../host.ts";
import { type List, PAGE_LIMIT } from "../../api/common.ts";
import {
  type Connector,
  type ConnectorConfig,
  type ConnectorDetails,
  type ConnectorOffsets,
  type ConnectorSnapshots,
  type ConnectorsQuery,
  type ConnectorTask,
  TaskProblem,
  TaskState,
} from "../../api/connectors.ts";
import { getClusterState } from "../cluster_state.ts";
import { listPage } from "../list_page.ts";
import type { SortValue } from "../page.ts";
import { lagOf, uncommittedPartitions } from "../groups/group_lags.ts";
import { withSinkStarts } from "../groups/sink_groups.ts";
import { replicationSlotOf } from "../../../../connect/store/replication_slot.ts";
import { describeTasks, type TaskSources } from "./tasks.ts";

/** An unresponsive broker delays the response by at most this long. */
const WAIT_MS_MAX = 1_000;

const lacksLag = ({ type, lagRecords }: Connector) => type === "sink" && lagRecords === null;

async function readTaskSources(
  context: ConnectContext,
  connectors: readonly StoredConnector[],
): Promise<TaskSources> {
  const { host } = context;
  const [statuses, reported] = await Promise.all([
    readStatuses(context, connectors),
    connectors.length === 0 ? null : host.connect.taskReports(),
  ]);
  const reports = Map.groupBy(reported?.tasks ?? [], ({ connector }) => connector);
  return { context, statuses, reports, rates: getClusterState(host).rates };
}

/** A total is unknown if any of its parts is. */
function combine(
  values: readonly (number | null)[],
  add: (a: number, b: number) => number = (a, b) => a + b,
): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 || known.length < values.length
    ? null
    : known.reduce((a, b) => add(a, b));
}

const urgencyOf = ({ code }: TaskProblem) => TaskProblem.shape.code.options.indexOf(code);

export function summarize(connector: StoredConnector, tasks: readonly ConnectorTask[]): Connector {
  const { name, type, targetState, config } = connector;
  const byState = Map.groupBy(tasks, ({ state }) => state);
  const problems = tasks.flatMap(({ problem }) => problem ?? []);
  return {
    name,
    type,
    class: config["connector.class"].trim(),
    targetState,
    taskStates: TaskState.options.filter((state) => byState.has(state))
      .map((state) => ({ state, tasks: byState.get(state)!.length })),
    problem: problems.sort((a, b) => urgencyOf(a) - urgencyOf(b))[0] ?? null,
    recordsPerSecond: combine(tasks.map((task) => task.recordsPerSecond)),
    lagRecords: combine(tasks.map((task) => task.lagRecords)),
    lagBytes: combine(tasks.map((task) => task.lagBytes)),
    lagMs: combine(tasks.map((task) => task.lagMs), Math.max),
    retainedBytes: combine(tasks.map((task) => task.retainedBytes)),
  };
}

/** Only the name is known of a connector whose config this node cannot read. */
function summarizeUnreadable({ state }: ConnectContext, name: string): Connector {
  return {
    name,
    type: "unknown",
    class: "",
    targetState: "UNKNOWN",
    taskStates: [],
    problem: { task: 0, code: "failed", error: state.configs.unreadable.get(name)! },
    recordsPerSecond: null,
    lagRecords: null,
    lagBytes: null,
    lagMs: null,
    retainedBytes: null,
  };
}

const SORT_VALUES: Record<NonNullable<ConnectorsQuery["sort"]>, (row: Connector) => SortValue> = {
  name: ({ name }) => name,
  type: ({ type }) => type,
  class: (row) => row.class.replace(/^.*\./, ""),
  // The most urgent state has the highest value, and a stopped connector the lowest.
  state: ({ taskStates: [first] }) =>
    first === undefined ? 0 : TaskState.options.length - TaskState.options.indexOf(first.state),
  recordsPerSecond: ({ recordsPerSecond }) => recordsPerSecond,
  lag: ({ lagRecords, lagBytes }) => lagRecords ?? lagBytes,
};

export async function connectorsPage(
  context: ConnectContext,
  { q = "", sort = "name", order, limit = PAGE_LIMIT, after, problems }: ConnectorsQuery,
): Promise<List<Connector> & { items: Connector[] }> {
  const connectors = await listConnectors(context);
  const unreadable = unreadableConnectors(context).map((name) =>
    summarizeUnreadable(context, name)
  );
  const sources = await readTaskSources(context, connectors);
  const rows = connectors.map((each) => summarize(each, describeTasks(each, sources)))
    .concat(unreadable)
    .filter(({ problem }) => !problems || problem !== null);
  return await listPage(context.host, await withCommittedLag(context, rows), {
    q,
    order: order ?? (["name", "type", "class"].includes(sort) ? "asc" : "desc"),
    limit,
    after,
    textOf: (row) => `${row.name} ${row.class}`,
    nameOf: ({ name }) => name,
    valueOf: SORT_VALUES[sort],
  });
}

/** Returns null if the name contains a variable, or the caller may not describe the topic. */
function deadLetterTopicOf(
  { host, caller }: ConnectContext,
  { type, config }: StoredConnector,
): string | null {
  const topic = config["errors.deadletterqueue.topic.name"]?.trim() ?? "";
  if (type !== "sink" || topicNameProblem(topic) !== null) return null;
  return host.describeFilter(caller, "TOPIC")(topic) ? topic : null;
}

const UNKNOWN_DETAILS: Omit<ConnectorDetails, keyof Connector | "canAlter"> = {
  tasks: [],
  topics: null,
  deadLetterTopic: null,
  groupId: null,
  hasReplicationSlot: false,
  canReadConfig: false,
};

export async function connectorDetails(
  context: ConnectContext,
  name: string,
): Promise<ConnectorDetails> {
  requirePermission(context, "Describe", name);
  const canAlter = hasPermission(context, "AlterConfigs", name);
  const connector = (await context.state.connectors()).get(name);
  if (connector === undefined) {
    if (!context.state.configs.unreadable.has(name)) throw connectorNotFound(name);
    return { ...summarizeUnreadable(context, name), ...UNKNOWN_DETAILS, canAlter };
  }
  const [sources, topics] = await Promise.all([
    readTaskSources(context, [connector]),
    activeTopics(context, name).catch((error) => {
      if (isRetriableError(error)) return null;
      throw error;
    }),
  ]);
  const tasks = describeTasks(connector, sources);
  const [summary] = await withCommittedLag(context, [summarize(connector, tasks)]);
  return {
    ...summary,
    tasks,
    topics,
    deadLetterTopic: deadLetterTopicOf(context, connector),
    groupId: connector.type === "sink" ? sinkGroupId(name) : null,
    hasReplicationSlot: replicationSlotOf(connector) !== null,
    canReadConfig: hasPermission(context, "DescribeConfigs", name),
    canAlter,
  };
}

export async function connectorConfig(
  context: ConnectContext,
  name: string,
): Promise<ConnectorConfig> {
  requirePermission(context, "DescribeConfigs", name);
  const connector = await findConnector(context, name);
  const { principal } = connector.owner;
  const owner = `${principal.type}:${principal.name}`;
  return { config: visibleConfig(context, connector), owner, isOwner: isOwner(context, connector) };
}

export async function snapshotsOf(
  context: ConnectContext,
  name: string,
): Promise<ConnectorSnapshots> {
  const snapshots = (await listSnapshots(context, name))
    .map(({ id, tables, state, error = null }) => ({ id, tables: [...tables], state, error }));
  return { snapshots };
}

export async function offsetsOf(context: ConnectContext, name: string): Promise<ConnectorOffsets> {
  const offsets = (await connectorOffsets(context, name)).map(({ partition, offset }) => (
    { partition: canonicalJson(partition), offset: canonicalJson(offset) }
  ));
  return { offsets };
}

/**
 * The lag of a sink whose tasks report none, such as a failed or paused one, from its committed offsets.
 * The lag stays unknown unless every partition of the group's topics has a known position and is
 * available.
 */
async function withCommittedLag(
  { host, caller }: ConnectContext,
  rows: readonly Connector[],
): Promise<readonly Connector[]> {
  if (!rows.some(lacksLag)) return rows;
  const state = getClusterState(host);
  const [consumers, offsets] = await Promise.all([
    state.consumers.getWithTimeout(WAIT_MS_MAX),
    state.offsets.getWithTimeout(WAIT_MS_MAX),
  ]);
  if (consumers === null || offsets === null) return rows;
  const mayDescribe = host.describeFilter(caller, "TOPIC");
  // A sink that failed before it joined has no group, which only a complete listing proves.
  const withoutGroup = rows.filter(lacksLag).map(({ name }) => sinkGroupId(name))
    .filter((id) => !consumers.byGroup.has(id) && consumers.unavailableCoordinators.length === 0);
  const starts = await withSinkStarts(
    host,
    state.nodes,
    new Map(withoutGroup.map((id) => [id, []])),
  );
  return rows.map((row) => {
    const id = sinkGroupId(row.name);
    const committed = lacksLag(row) ? consumers.byGroup.get(id) ?? starts.get(id) ?? [] : [];
    const isCovered = committed.length > 0 && committed.every(({ topic }) => mayDescribe(topic)) &&
      uncommittedPartitions(committed, host.topics, offsets).length === 0;
    if (!isCovered) return row;
    const { lag, isComplete } = lagOf(committed, host.topics, offsets);
    return isComplete ? { ...row, lagRecords: lag } : row;
  });
}
