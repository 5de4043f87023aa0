/** Routes for connectors. Connect's code is loaded on first use, and authorizes them like its own routes. */
import { z } from "zod";
import type { ErrorName } from "../../../../protocol/errors.ts";
import type { ConnectContext } from "../../../connect/core/context.ts";
import { ConnectError } from "../../../connect/core/errors.ts";
import {
  ConnectorChanged,
  ConnectorChangeQuery,
  ConnectorConfig,
  ConnectorDetails,
  ConnectorKeys,
  ConnectorName,
  ConnectorOffsets,
  ConnectorPlugins,
  Connectors,
  ConnectorSnapshots,
  ConnectorsQuery,
  ConnectorValidated,
  CreateConnector,
  PatchConnectorConfig,
  RestartConnector,
  SetTargetState,
  SnapshotTables,
  ValidateConnector,
} from "../../api/connectors.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";
import { ConsoleError } from "../console_error.ts";

const tag = "Connectors";
const path = "/connectors/{name}";
const params = z.object({ name: ConnectorName });
const change = {
  tag,
  role: "admin",
  query: ConnectorChangeQuery,
  response: ConnectorChanged,
} as const;

const ERROR_NAMES: Readonly<Record<number, ErrorName>> = {
  403: "GROUP_AUTHORIZATION_FAILED",
  404: "RESOURCE_NOT_FOUND",
};

/** In this API, 400 means a malformed request, so Connect's other rejections become 409. */
function toConsoleError({ status, message }: ConnectError): ConsoleError {
  const name = ERROR_NAMES[status];
  return name
    ? new ConsoleError(status, name, message)
    : new ConsoleError(409, "INVALID_REQUEST", message);
}

type Operations = typeof import("../../state/connectors/mod.ts");

async function withConnect<T>(
  { serviceHost, caller }: ApiContext,
  run: (operations: Operations, context: ConnectContext) => Promise<T>,
  { dryRun }: { readonly dryRun?: boolean } = {},
): Promise<T> {
  const operations = await import("../../state/connectors/mod.ts");
  try {
    const context = { ...operations.connectContext(serviceHost, caller), isDryRun: dryRun };
    return await run(operations, context);
  } catch (error) {
    throw error instanceof ConnectError ? toConsoleError(error) : error;
  }
}

const list = operation({
  method: "get",
  path: "/connectors",
  tag,
  summary: "List connectors with their task states, throughput and lag",
  description: "`q` matches the name and the class.",
  role: "view",
  query: ConnectorsQuery,
  response: Connectors,
  run: ({ query }, api) => withConnect(api, (all, context) => all.connectorsPage(context, query)),
});

const create = operation({
  ...change,
  method: "post",
  path: "/connectors",
  summary: "Create a connector",
  status: 201,
  body: CreateConnector,
  run: ({ query, body: { name, config, initialState } }, api) =>
    withConnect(api, (all, context) => all.create(context, name, config, initialState), query),
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "Get a connector's tasks and topics",
  description: "`error`, `trace` and `lastError` are hidden without the AlterConfigs permission.",
  role: "view",
  params,
  response: ConnectorDetails,
  run: ({ params: { name } }, api) =>
    withConnect(api, (all, context) => all.connectorDetails(context, name)),
});

const remove = operation({
  ...change,
  method: "delete",
  path,
  summary: "Delete a connector",
  description: "Its offsets, topics and PostgreSQL replication slot remain.",
  params,
  run: ({ params: { name }, query }, api) =>
    withConnect(api, (all, context) => all.remove(context, name), query),
});

const readConfig = operation({
  method: "get",
  path: `${path}/config`,
  tag,
  summary: "Get a connector's config",
  role: "admin",
  params,
  response: ConnectorConfig,
  run: ({ params: { name } }, api) =>
    withConnect(api, (all, context) => all.connectorConfig(context, name)),
});

const patchConfig = operation({
  ...change,
  method: "patch",
  path: `${path}/config`,
  summary: "Change keys of a connector's config",
  description: "Restarts the tasks, and makes you the connector's owner.",
  params,
  body: PatchConnectorConfig,
  run: ({ params: { name }, query, body }, api) =>
    withConnect(api, (all, context) => all.patch(context, name, body.config), query),
});

const setState = operation({
  ...change,
  method: "put",
  path: `${path}/state`,
  summary: "Pause, resume or stop a connector",
  params,
  body: SetTargetState,
  run: ({ params: { name }, query, body }, api) =>
    withConnect(api, (all, context) => all.setState(context, name, body.state), query),
});

const restart = operation({
  ...change,
  method: "post",
  path: `${path}/restart`,
  summary: "Restart one or all tasks of a connector",
  params,
  body: RestartConnector,
  run: ({ params: { name }, query, body }, api) =>
    withConnect(api, (all, context) => all.restart(context, name, body.task), query),
});

const readOffsets = operation({
  method: "get",
  path: `${path}/offsets`,
  tag,
  summary: "Get a connector's offsets",
  role: "view",
  params,
  response: ConnectorOffsets,
  run: ({ params: { name } }, api) =>
    withConnect(api, (all, context) => all.offsetsOf(context, name)),
});

const alterOffsets = operation({
  ...change,
  method: "patch",
  path: `${path}/offsets`,
  summary: "Alter offsets of a stopped connector",
  description: "A dry run does not check your ACLs on a sink's topics, or that they exist.",
  params,
  body: ConnectorOffsets,
  run: ({ params: { name }, query, body }, api) =>
    withConnect(api, (all, context) => all.setOffsets(context, name, body.offsets), query),
});

const resetOffsets = operation({
  ...change,
  method: "delete",
  path: `${path}/offsets`,
  summary: "Delete all offsets of a stopped connector",
  description: "A dry run does not check your Delete permission on a sink's group.",
  params,
  run: ({ params: { name }, query }, api) =>
    withConnect(api, (all, context) => all.setOffsets(context, name, null), query),
});

const readSnapshots = operation({
  method: "get",
  path: `${path}/snapshots`,
  tag,
  summary: "List a source's snapshot requests",
  role: "view",
  params,
  response: ConnectorSnapshots,
  run: ({ params: { name } }, api) =>
    withConnect(api, (all, context) => all.snapshotsOf(context, name)),
});

const snapshot = operation({
  ...change,
  method: "post",
  path: `${path}/snapshots`,
  summary: "Request a snapshot of some of a source's tables",
  description: "Restarts the task, which keeps its position in the stream.",
  params,
  body: SnapshotTables,
  run: ({ params: { name }, query, body }, api) =>
    withConnect(api, (all, context) => all.snapshot(context, name, body.tables), query),
});

const plugins = operation({
  method: "get",
  path: "/connector-plugins",
  tag,
  summary: "List the connector plugins",
  role: "view",
  response: ConnectorPlugins,
  run: (_, api) => withConnect(api, (all, context) => all.connectorPlugins(context)),
});

const keys = operation({
  method: "get",
  path: "/connector-plugins/{plugin}/keys",
  tag,
  summary: "List the config keys of a connector plugin",
  role: "view",
  params: z.object({ plugin: z.string().min(1).max(500) }),
  response: ConnectorKeys,
  run: ({ params: { plugin } }, api) =>
    withConnect(api, (all, context) => all.connectorKeys(context, plugin)),
});

const validate = operation({
  method: "post",
  path: "/connector-plugins/validate",
  tag,
  summary: "Validate a connector's config",
  description: "Changes nothing, but connects to the systems that the config names. The " +
    "returned keys include those of its converters, transforms and predicates.",
  role: "admin",
  body: ValidateConnector,
  response: ConnectorValidated,
  run: ({ body }, api) => withConnect(api, (all, context) => all.validate(context, body.config)),
});

export const CONNECTOR_OPERATIONS = [
  list,
  create,
  read,
  remove,
  readConfig,
  patchConfig,
  setState,
  restart,
  readOffsets,
  alterOffsets,
  resetOffsets,
  readSnapshots,
  snapshot,
  plugins,
  keys,
  validate,
];
