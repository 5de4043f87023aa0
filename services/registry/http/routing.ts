/** Shared types and helpers for the registry's routes. */
import type { Context } from "hono";
import type { Caller, ServiceHost } from "../../host.ts";
import type { Operation } from "../../http/operation.ts";
import { invalidVersion, RegistryError } from "../core/errors.ts";
import { resolveAlias } from "../core/queries.ts";
import type { RegistryResult } from "../core/registering.ts";
import type { RegistryState } from "../core/state.ts";
import { normalizeSubject } from "../core/subjects.ts";
import type { Registry, RegistryView } from "../registry.ts";
import { type ContextPath, withContextPrefix } from "./context_path.ts";
import { type Permission, requirePermission } from "./authorization.ts";

export interface Bindings extends ContextPath {
  readonly caller: Caller;
  readonly type: string;
}

export type RegistryContext = Context<{ Bindings: Bindings }>;

export interface RegistryOperation extends Operation {
  /** May throw `RegistryError`. */
  run(c: RegistryContext, service: Service): Response | Promise<Response>;
}

const VERSION_MAX = 0x7fffffff;

/** Whether a boolean query parameter is true. */
export const isSet = (c: RegistryContext, name: string) =>
  c.req.query(name)?.toLowerCase() === "true";

export function integerParam(c: RegistryContext, name: string, defaultValue: number): number {
  const text = c.req.query(name);
  if (text === undefined || text === "") return defaultValue;
  if (!/^-?\d{1,10}$/.test(text)) {
    throw new RegistryError(400, `${name} must be an integer, got "${text}"`);
  }
  return Number(text);
}

/**
 * Applies the `offset` and `limit` query parameters. A missing or non-positive limit means no
 * limit.
 */
export function paginate<T>(c: RegistryContext, list: readonly T[]): readonly T[] {
  const offset = Math.max(0, integerParam(c, "offset", 0));
  const limit = integerParam(c, "limit", -1);
  return list.slice(offset, limit > 0 ? offset + limit : undefined);
}

/** Returns the subject from the path, qualified with its context. */
export function subjectParam(c: RegistryContext): string {
  return normalizeSubject(withContextPrefix(c.req.param("subject")!, c.env.prefix));
}

/** Like `subjectParam`, but resolves aliases. */
export function resolvedSubjectParam(c: RegistryContext, state: RegistryState): string {
  return resolveAlias(state, subjectParam(c));
}

/** Returns the version from the path, or -1 for the latest. Throws `RegistryError`. */
export function versionParam(c: RegistryContext): number {
  const text = c.req.param("version")!.trim();
  if (text.toLowerCase() === "latest") return -1;
  const version = /^[+-]?\d{1,10}$/.test(text) ? Number(text) : NaN;
  if (version === -1 || (version > 0 && version <= VERSION_MAX)) return version;
  throw invalidVersion(text);
}

export interface Service {
  readonly serviceHost: ServiceHost;
  readonly registry: Registry;
}

/** Responds with JSON in the negotiated content type. */
export function respond(c: RegistryContext, value: unknown): Response {
  return c.body(JSON.stringify(value), 200, { "content-type": c.env.type });
}

/** Creates a handler that requires the Read permission and returns the result of `query` as JSON. */
export function readHandler(
  query: (view: RegistryView, c: RegistryContext) => unknown,
): RegistryOperation["run"] {
  return async (c, service) => {
    await authorize(service, c, "Read");
    return respond(c, await service.registry.read((view) => query(view, c)));
  };
}

/** Changes the registry, and records the change in the audit log under the caller's name. */
export function applyChange<T>(
  { serviceHost, registry }: Service,
  c: RegistryContext,
  computeChange: (view: RegistryView) => RegistryResult<T>,
): Promise<T> {
  return registry.change(computeChange, serviceHost.auditOf(c.env.caller));
}

export async function authorize(
  { serviceHost }: Service,
  c: RegistryContext,
  permission: Permission,
): Promise<void> {
  await requirePermission(serviceHost, c.env.caller, permission);
}
