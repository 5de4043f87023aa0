/** Runs queries and changes on the schema registry, with the same authorization as its own API. */
import { RegistryError } from "../../../registry/core/errors.ts";
import type { RegistryResult } from "../../../registry/core/registering.ts";
import { type Permission, requirePermission } from "../../../registry/http/authorization.ts";
import { type RegistryView, sharedRegistry } from "../../../registry/registry.ts";
import { ConsoleError } from "../../http/console_error.ts";
import type { ApiContext } from "../../http/context.ts";

export type RegistryCaller = Pick<ApiContext, "serviceHost" | "caller">;

/** The registry's other 404 errors report that a deletion comes in the wrong order. */
const NOT_FOUND_CODES = [40401, 40402, 40403];

function problemOf({ status, code, message }: RegistryError): ConsoleError {
  if (status === 403) return new ConsoleError(403, "TOPIC_AUTHORIZATION_FAILED", message);
  if (NOT_FOUND_CODES.includes(code)) return new ConsoleError(404, "RESOURCE_NOT_FOUND", message);
  if (status < 500) return new ConsoleError(409, "INVALID_REQUEST", message);
  return new ConsoleError(
    503,
    "BROKER_NOT_AVAILABLE",
    `The schema registry is unavailable: ${message}`,
  );
}

async function authorized<T>(
  { serviceHost, caller }: RegistryCaller,
  permissions: readonly Permission[],
  run: () => Promise<T>,
): Promise<T> {
  try {
    for (const each of permissions) await requirePermission(serviceHost, caller, each);
    return await run();
  } catch (error) {
    throw error instanceof RegistryError ? problemOf(error) : error;
  }
}

/** Throws `ConsoleError`. */
export function readRegistry<T>(
  context: RegistryCaller,
  query: (view: RegistryView) => T,
): Promise<T> {
  return authorized(context, ["Read"], () => sharedRegistry(context.serviceHost).read(query));
}

/** Also requires Read, because previews describe other subjects. Throws `ConsoleError`. */
export function changeRegistry<T>(
  context: RegistryCaller,
  permission: Permission,
  dryRun: boolean,
  compute: (view: RegistryView) => RegistryResult<T>,
): Promise<T> {
  const { serviceHost, caller } = context;
  const registry = sharedRegistry(serviceHost);
  return authorized(
    context,
    [permission, "Read"],
    () =>
      dryRun
        ? registry.readLatest((view) => compute(view).response)
        : registry.change(compute, serviceHost.auditOf(caller)),
  );
}
