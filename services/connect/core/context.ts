/** The arguments that every operation takes, and its access to the config topic and to workers. */
import type { Connectors, StoredConnector } from "../../../connect/store/connector.ts";
import type { JobOutcome, JobResults, PluginJob } from "../../../connect/validation/plugin_jobs.ts";
import type { LogFields } from "../../../lib/logging/log_output.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { Caller, ServiceHost } from "../../host.ts";
import { type ConnectState, sharedConnectState } from "./connect_state.ts";
import { badRequest, conflict, ConnectError, connectorNotFound, forbidden } from "./errors.ts";
import { changeUnlocked } from "./offset_lock.ts";

/** The `request` field of Connect's audit events. */
export const AUDIT_REQUEST = "Connect";

/** Operations authorize the caller themselves. They throw `ConnectError`, `KafkaError` and `ConnectionError`. */
export interface ConnectContext {
  readonly host: ServiceHost;
  readonly caller: Caller;
  readonly state: ConnectState;
  /** If set, changes to configs, target states and offsets are checked, but not stored or audited. */
  readonly isDryRun?: boolean;
}

/** These jobs depend neither on the caller nor on a config. */
const DESCRIPTION_JOBS: readonly PluginJob["kind"][] = [
  "listPlugins",
  "describeKeys",
  "describeConnector",
];

/** Throws `ConnectError` if Connect is disabled. */
export function connectContext(host: ServiceHost, caller: Caller): ConnectContext {
  if (!host.config.boolean("takhin.connect.enable")) {
    throw forbidden("Kafka Connect is disabled on this node by takhin.connect.enable=false");
  }
  return { host, caller, state: sharedConnectState(host) };
}

/** A record of a later release must not be treated as missing, or overwritten. */
function requireReadable(state: ConnectState, name: string): void {
  const reason = state.configs.unreadable.get(name);
  if (reason !== undefined) throw conflict(`${reason}. Alternatively, delete the connector.`);
}

export async function findConnector(
  { state }: ConnectContext,
  name: string,
  missing: (name: string) => ConnectError = connectorNotFound,
): Promise<StoredConnector> {
  const connector = (await state.connectors()).get(name);
  requireReadable(state, name);
  if (connector === undefined) throw missing(name);
  return connector;
}

export async function runJob<J extends PluginJob>(
  { host, caller, state }: ConnectContext,
  job: J,
): Promise<JobResults[J["kind"]]> {
  const run = () => host.connect.runJob(caller, job);
  const isShared = DESCRIPTION_JOBS.includes(job.kind);
  const outcome =
    await (isShared ? state.descriptions.get(JSON.stringify(job), run) : run()) as JobOutcome<
      JobResults[J["kind"]]
    >;
  if ("message" in outcome) throw badRequest(outcome.message);
  return outcome.result;
}

/** The audit event of a change. It must not contain config values. */
export type ChangeEvent = LogFields & { readonly operation: string; readonly connector: string };

/** Logs the event unless the write was rejected, because any other failure may have applied it. */
export async function audited<T>(
  { host, caller }: ConnectContext,
  event: ChangeEvent,
  write: () => Promise<T>,
): Promise<T> {
  // Validation takes time, during which the credential may have been revoked.
  await host.requireAccess(caller);
  try {
    const result = await write();
    host.auditOf(caller).changed(AUDIT_REQUEST, event);
    return result;
  } catch (error) {
    if (error instanceof ConnectError) throw error;
    const errors = [error instanceof KafkaError ? error.errorName : "UNKNOWN_SERVER_ERROR"];
    host.auditOf(caller).changed(AUDIT_REQUEST, { ...event, errors });
    throw error;
  }
}

/** Only these end the hold after a restore. A changed config may still name the original's target. */
const RELEASING_OPERATIONS: readonly string[] = ["resume", "restart", "restart task"];

/** Like `ConfigStore.change`, with an audit event. */
export async function changeConnector<T extends StoredConnector | null>(
  context: ConnectContext,
  event: ChangeEvent,
  compute: (current: StoredConnector | undefined, all: Connectors) => T,
): Promise<T> {
  const name = event.connector;
  const next = (all: Connectors) => {
    if (event.operation !== "delete") requireReadable(context.state, name);
    return compute(all.get(name), all);
  };
  if (context.isDryRun) return next(await context.state.connectors());
  const isRelease = RELEASING_OPERATIONS.includes(event.operation);
  const holdOffset = isRelease ? 0 : await context.host.connect.holdOffset();
  return await audited(context, event, () => changeUnlocked(context, name, next, holdOffset));
}
