/**
 * Access control for the metrics and health routes, and for the resource names in their responses.
 */
import { javaAddress } from "../../../lib/net/ip_address.ts";
import { AclOperation, CLUSTER_NAME, ResourceType } from "../../../security/acl.ts";
import type { Authorizer } from "../../../security/authorizer.ts";
import type { HttpAuthenticator } from "./authenticator.ts";
import type { HttpHandler, HttpRoutes } from "../http_server.ts";
import type { RequestOrigin } from "../request_origin.ts";

/** Probes for load balancers and orchestrators, which never require authentication. */
const PUBLIC_PATHS = ["/health/live", "/health/ready", "/health/in-sync"];

/** Unless `showsNames` is true, the response must not name a topic, a group or a user. */
export type MonitoringHandler = (
  request: Request,
  origin: RequestOrigin,
  showsNames: boolean,
) => Response | Promise<Response>;

export interface MonitoringRoutes {
  readonly authorizer: Authorizer | null;
  readonly handlers: ReadonlyMap<string, MonitoringHandler>;
}

/**
 * Requires authentication if `takhin.http.auth` is `required`. A secured node shows names only
 * after authentication, and with an authorizer only to principals that may describe the cluster, for whom
 * DescribeLogDirs and ListGroups list all names too.
 */
export function withMonitoringAccess(
  { authorizer, handlers }: MonitoringRoutes,
  authenticator: HttpAuthenticator,
): HttpRoutes {
  const { config } = authenticator.options;
  const guarded = (handler: MonitoringHandler): HttpHandler => async (request, origin) => {
    const isRequired = config.text("takhin.http.auth") === "required";
    if (!isRequired && !authenticator.isSecuredFor(origin.remote)) {
      return await handler(request, origin, true);
    }
    const caller = await authenticator.authenticate(request, origin);
    if (caller instanceof Response) {
      return isRequired ? caller : await handler(request, origin, false);
    }
    const showsNames = authorizer?.permissionsOf(caller.principal, javaAddress(caller.host))
      .permits(AclOperation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME) ?? true;
    return await handler(request, origin, showsNames);
  };
  const open = (handler: MonitoringHandler): HttpHandler => (request, origin) =>
    handler(request, origin, false);
  return new Map(
    Array.from(handlers, ([path, handler]) => [
      path,
      PUBLIC_PATHS.includes(path) ? open(handler) : guarded(handler),
    ]),
  );
}
