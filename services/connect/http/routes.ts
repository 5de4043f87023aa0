/** The routes of Kafka Connect's REST API. Authorization is part of the operations in `core/`. */
import { canonicalJson } from "../../../connect/store/offset_records.ts";
import { VERSION } from "../../../lib/version.ts";
import { JSON_TYPE } from "../../http/media_types.ts";
import type { Method, Operation } from "../../http/operation.ts";
import { hasPermission, requireRole } from "../core/authorization.ts";
import {
  connectorInfo,
  createConnector,
  deleteConnector,
  infoOf,
  listConnectors,
  patchConfig,
  putConfig,
  unreadableConnectors,
  type WriteResult,
} from "../core/configs.ts";
import type { ConnectContext } from "../core/context.ts";
import { notFound } from "../core/errors.ts";
import {
  resetActiveTopics,
  restartConnector,
  restartTask,
  setTargetState,
} from "../core/lifecycle.ts";
import { connectorOffsets, modifyOffsets } from "../core/offsets.ts";
import { listPlugins, pluginKeys, validateConnector } from "../core/plugins.ts";
import { readProgress } from "../core/progress.ts";
import { dismissProblems } from "../core/dismissals.ts";
import { listSnapshots, requestSnapshot } from "../core/snapshots.ts";
import {
  activeTopics,
  connectorStatus,
  readStatuses,
  statusOf,
  taskStatus,
  unreadableStatus,
} from "../core/statuses.ts";
import {
  parseConfigBody,
  parseCreateBody,
  parseOffsetsBody,
  parseTablesBody,
  readJson,
} from "./bodies.ts";

/** The release of Kafka Connect whose API this is. Clients such as kcctl enable their commands by it. */
const CONNECT_VERSION = "4.3.1";

const TASK_ID_MAX = 2 ** 31 - 1;

export interface ConnectRequest {
  readonly request: Request;
  /** The URL of the API's root, without a trailing slash. */
  readonly root: string;
  readonly query: URLSearchParams;
  /** The decoded path parameters. */
  readonly params: Readonly<Record<string, string>>;
}

export interface ConnectRoute extends Operation {
  run(context: ConnectContext, request: ConnectRequest): Promise<Response> | Response;
}

const route = (method: Method, path: string, run: ConnectRoute["run"]): ConnectRoute => (
  { method, path, run }
);

/** A route that responds with `status` and no body. */
function command(
  method: Method,
  path: string,
  status: 202 | 204,
  run: (context: ConnectContext, request: ConnectRequest) => Promise<void>,
): ConnectRoute {
  return route(method, path, async (context, request) => {
    await run(context, request);
    return new Response(null, { status });
  });
}

/** A route that responds with 200 and the result as JSON. */
function query(
  method: Method,
  path: string,
  run: (context: ConnectContext, request: ConnectRequest) => unknown,
): ConnectRoute {
  return route(
    method,
    path,
    async (context, request) => Response.json(await run(context, request)),
  );
}

function flag({ query }: ConnectRequest, name: string, fallback = false): boolean {
  const text = query.get(name) ?? "";
  return text === "" ? fallback : text.toLowerCase() === "true";
}

function taskId({ params: { task } }: ConnectRequest): number {
  if (/^[+-]?\d+$/.test(task) && Math.abs(Number(task)) <= TASK_ID_MAX) return Number(task);
  throw notFound("HTTP 404 Not Found");
}

function writeResponse({ info, isCreated }: WriteResult, { root }: ConnectRequest): Response {
  if (!isCreated) return Response.json(info);
  const location = `${root}/connectors/${encodeURIComponent(info.name)}`;
  return Response.json(info, { status: 201, headers: { location } });
}

async function expandedConnectors(context: ConnectContext, expansions: readonly string[]) {
  const hasInfo = expansions.includes("info");
  if (hasInfo) requireRole(context, "admin");
  const connectors = await listConnectors(context);
  const statuses = expansions.includes("status") ? await readStatuses(context, connectors) : null;
  const wantsProgress = expansions.includes("progress") && connectors.length > 0;
  const progressOf = wantsProgress ? await readProgress(context) : null;
  const entries = connectors.map((connector) => {
    const showsInfo = hasInfo && hasPermission(context, "DescribeConfigs", connector.name);
    return [connector.name, {
      ...statuses && { status: statusOf(context, connector, statuses) },
      ...showsInfo && { info: infoOf(context, connector) },
      ...progressOf && { progress: progressOf(connector) },
    }];
  });
  const unreadable = unreadableConnectors(context)
    .map((name) => [name, statuses ? { status: unreadableStatus(context, name) } : {}]);
  return Object.fromEntries([...entries, ...unreadable]);
}

async function connectorNames(context: ConnectContext): Promise<string[]> {
  const names = (await listConnectors(context)).map(({ name }) => name);
  return [...names, ...unreadableConnectors(context)].sort();
}

const configBody = async ({ request }: ConnectRequest) => parseConfigBody(await readJson(request));

const CONNECTOR = "/connectors/{name}";

export const ROUTES: readonly ConnectRoute[] = [
  query("get", "/", ({ host }) => (
    { version: CONNECT_VERSION, commit: `takhin-${VERSION}`, kafka_cluster_id: host.clusterId }
  )),
  query("get", "/health", async ({ state }) => {
    await state.connectors();
    const message = "Worker has completed startup and is ready to handle requests.";
    return { status: "healthy", message };
  }),

  query(
    "get",
    "/connectors",
    async (context, { query }) =>
      query.has("expand")
        ? await expandedConnectors(context, query.getAll("expand"))
        : await connectorNames(context),
  ),
  route("post", "/connectors", async (context, request) => {
    const { name, config, initialState } = parseCreateBody(await readJson(request.request));
    return writeResponse(await createConnector(context, name, config, initialState), request);
  }),
  query("get", CONNECTOR, (context, { params }) => connectorInfo(context, params.name)),
  command("delete", CONNECTOR, 204, (context, { params }) => deleteConnector(context, params.name)),

  query("get", `${CONNECTOR}/config`, async (context, { params }) => {
    return (await connectorInfo(context, params.name)).config;
  }),
  route("put", `${CONNECTOR}/config`, async (context, request) => {
    const config = await configBody(request);
    return writeResponse(await putConfig(context, request.params.name, config), request);
  }),
  query("patch", `${CONNECTOR}/config`, async (context, request) => {
    return (await patchConfig(context, request.params.name, await configBody(request))).info;
  }),

  query(
    "get",
    `${CONNECTOR}/status`,
    (context, { params }) => connectorStatus(context, params.name),
  ),
  query("get", `${CONNECTOR}/tasks`, async (context, { params }) => {
    const { tasks, config } = await connectorInfo(context, params.name);
    return tasks.map((id) => ({ id, config }));
  }),
  query("get", `${CONNECTOR}/tasks/{task}/status`, (context, request) => {
    return taskStatus(context, request.params.name, taskId(request));
  }),
  command("post", `${CONNECTOR}/tasks/{task}/restart`, 204, (context, request) => {
    return restartTask(context, request.params.name, taskId(request));
  }),

  command("put", `${CONNECTOR}/pause`, 202, (context, { params }) => {
    return setTargetState(context, params.name, "PAUSED");
  }),
  command("put", `${CONNECTOR}/resume`, 202, (context, { params }) => {
    return setTargetState(context, params.name, "RUNNING");
  }),
  command("put", `${CONNECTOR}/stop`, 204, (context, { params }) => {
    return setTargetState(context, params.name, "STOPPED");
  }),
  route("post", `${CONNECTOR}/restart`, async (context, request) => {
    const includeTasks = flag(request, "includeTasks");
    const onlyFailed = flag(request, "onlyFailed");
    const status = await restartConnector(context, request.params.name, {
      includeTasks,
      onlyFailed,
    });
    if (includeTasks || onlyFailed) return Response.json(status, { status: 202 });
    return new Response(null, { status: 204 });
  }),

  query("get", `${CONNECTOR}/topics`, async (context, { params: { name } }) => (
    { [name]: { topics: await activeTopics(context, name) } }
  )),
  command("put", `${CONNECTOR}/topics/reset`, 202, (context, { params }) => {
    return resetActiveTopics(context, params.name);
  }),

  route("get", `${CONNECTOR}/offsets`, async (context, { params }) => {
    const entries = (await connectorOffsets(context, params.name)).map(({ partition, offset }) =>
      `{"partition":${canonicalJson(partition)},"offset":${canonicalJson(offset)}}`
    );
    const headers = { "content-type": JSON_TYPE };
    return new Response(`{"offsets":[${entries.join(",")}]}`, { headers });
  }),
  query("patch", `${CONNECTOR}/offsets`, async (context, { params, request }) => {
    const offsets = parseOffsetsBody(await readJson(request));
    return { message: await modifyOffsets(context, params.name, offsets) };
  }),
  query("delete", `${CONNECTOR}/offsets`, async (context, { params }) => (
    { message: await modifyOffsets(context, params.name, null) }
  )),

  query("get", `${CONNECTOR}/snapshots`, async (context, { params }) => (
    { snapshots: await listSnapshots(context, params.name) }
  )),
  route("post", `${CONNECTOR}/snapshots`, async (context, { params, request }) => {
    const tables = parseTablesBody(await readJson(request), 1);
    return Response.json(await requestSnapshot(context, params.name, tables), { status: 202 });
  }),
  route("post", `${CONNECTOR}/dismissals`, async (context, { params, request }) => {
    const tables = parseTablesBody(await readJson(request), 0);
    const problems = await dismissProblems(context, params.name, tables);
    return Response.json({ problems }, { status: 202 });
  }),

  query("get", "/connector-plugins", (context, request) => {
    return listPlugins(context, flag(request, "connectorsOnly", true));
  }),
  query("get", "/connector-plugins/{plugin}/config", (context, { params }) => {
    return pluginKeys(context, params.plugin);
  }),
  query("put", "/connector-plugins/{plugin}/config/validate", async (context, request) => {
    return validateConnector(context, request.params.plugin, await configBody(request));
  }),
];
