/**
 * Audits requests. A change is recorded by the node that the client sent it to, even if another node decides
 * it (docs/adr/0020-audit-log.md).
 */
import { truncate } from "../../lib/logging/log_limits.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { codeOf } from "../../protocol/errors.ts";
import type { Fields } from "../../protocol/schema/schema.ts";
import { principalText } from "../../security/principal.ts";
import type { ApiHandler, RequestContext } from "../dispatch/api_handler.ts";
import { interBrokerListener } from "../network/listeners.ts";
import { claimedNodeId } from "../lifecycle/node_client_id.ts";
import { Access } from "../authorization/access.ts";
import type { AuditLog } from "./audit_log.ts";
import { CHANGE_APIS, type Struct } from "./change_apis.ts";
import { describeChange, NAME_BYTES_MAX } from "./change_event.ts";
import { undefer } from "../../lib/async/maybe_promise.ts";

/** Correlation ids inside an Envelope, which indicate where a broker records the change. */
const IN_NODE_LOG = -0x7a0d_0001;
const IN_AUDIT_LOG = -0x7a0d_0002;

interface AuditedContext extends RequestContext {
  /** An outer call records this request. */
  readonly isAudited?: true;
}

/** The correlation id for a request that this node forwards to the controller. */
export function forwardingId({ isDedicated, hasChanges }: AuditLog): number {
  if (isDedicated) return IN_AUDIT_LOG;
  return hasChanges ? IN_NODE_LOG : 0;
}

function mustRecord({ services: { audit }, client, ...context }: AuditedContext): boolean {
  if (!audit?.hasChanges || client.isNode || context.isAudited) return false;
  if (context.forwardedId === IN_NODE_LOG) return audit.isDedicated;
  return context.forwardedId !== IN_AUDIT_LOG;
}

/**
 * Whether another node sends the request for one of its HTTP clients, and so has recorded it with the original
 * principal. A client id proves nothing, so such a request is still recorded, under another message.
 */
function isRelayed(api: string, context: RequestContext): boolean {
  const { services: { image, config }, client, clientId } = context;
  const id = claimedNodeId(clientId);
  return id !== null && (image.brokers.has(id) || image.controllers.has(id)) &&
    client.listener === interBrokerListener(config) &&
    (Access.of(api, context)?.permitsQuietly("CLUSTER_ACTION", "CLUSTER") ?? true);
}

/** Without this check, any client could bypass the rate limit with requests that time out. */
function isPrivileged(api: string, context: RequestContext): boolean {
  const access = Access.of(api, context);
  return access === null ||
    (["CREATE", "DELETE", "ALTER", "ALTER_CONFIGS"] as const).some((operation) =>
      access.permitsQuietly(operation, "CLUSTER") || access.permitsAny(operation, "TOPIC") ||
      access.permitsAny(operation, "GROUP")
    );
}

function* record(
  api: string,
  request: Struct,
  response: Struct,
  context: RequestContext,
): Steps<void> {
  const { services: { audit, clock, nodeId }, client } = context;
  const message = isRelayed(api, context) ? "relayed change" : "change";
  const origin = {
    principal: truncate(principalText(client.principal), NAME_BYTES_MAX),
    host: client.host,
    listener: client.listener,
    request: api,
  };
  const { hasEffect, common, parts } = yield* describeChange(
    CHANGE_APIS[api],
    request,
    response,
    isPrivileged(api, context),
  );
  const changeId = `${nodeId}-${clock.now()}-${client.port}`;
  for (const [i, items] of parts.entries()) {
    const part = parts.length > 1 ? { changeId, part: i + 1, parts: parts.length } : {};
    const fields = { ...origin, ...common, ...part, ...items };
    if (hasEffect) audit.change(message, fields);
    else audit.output.info(message, fields);
    yield;
  }
}

/**
 * Runs `handle` and records its outcome if the API changes something. Calls may be nested: with the context
 * that `handle` receives, the request is not recorded again.
 */
export function auditChange<T>(
  api: string,
  request: object,
  context: RequestContext,
  handle: (context: RequestContext) => T | Promise<T>,
): T | Promise<T> {
  if (!(api in CHANGE_APIS) || !mustRecord(context)) return handle(context);
  if (CHANGE_APIS[api]?.isRoutineBetweenNodes && isRelayed(api, context)) return handle(context);
  const inner: AuditedContext = { ...context, isAudited: true };
  const done = (response: unknown) =>
    context.services.scheduler.run(
      record(api, request as Struct, (response ?? {}) as Struct, context),
    );
  const run = async () => {
    let response: T;
    try {
      response = await handle(inner);
    } catch (error) {
      await done({ errorCode: codeOf(error) });
      throw error;
    }
    await done(response);
    return response;
  };
  return run();
}

/** Wraps a handler so that its changes are recorded, and its denials are logged as one line. */
export function audited(handler: ApiHandler): ApiHandler {
  const { name } = handler.api;
  const logDenials: ApiHandler<Fields, Fields>["handle"] = (request, context) => {
    const { services, client } = context;
    if (services.authorizer === null) return handler.handle(request, context);
    let response;
    try {
      return response = handler.handle(request, context);
    } finally {
      if (response instanceof Promise) endRequestAfter(response, context);
      else services.denialLog.endRequest(client);
    }
  };
  if (!(name in CHANGE_APIS)) return { ...handler, handle: logDenials };
  return {
    ...handler,
    handle: (request, context) =>
      auditChange(name, request, context, (inner) => undefer(logDenials(request, inner))),
  };
}

function endRequestAfter(response: Promise<unknown>, { services, client }: RequestContext): void {
  const end = () => services.denialLog.endRequest(client);
  response.then(end, end);
}
