/** Validates and runs operations, for HTTP requests, gRPC calls and live channels. */
import { z } from "zod";
import { roleIncludes } from "../../host.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { explainInvalid } from "../../http/invalid_input.ts";
import type { ApiContext } from "./context.ts";
import type { Operation } from "./operation.ts";
import { ConsoleError } from "./console_error.ts";

const EMPTY_OBJECT = z.strictObject({});

/** Parses part of a request with its schema. Throws `ConsoleError` if it is invalid. */
export function validate<T extends z.ZodType>(schema: T, raw: unknown): z.output<T> {
  const parsed = schema.safeParse(raw);
  if (parsed.success) return parsed.data;
  const { field, message } = explainInvalid(schema, raw);
  throw new ConsoleError(400, "INVALID_REQUEST", `${message}.`, field || undefined);
}

export interface RawInput {
  readonly params: unknown;
  readonly query: unknown;
  /** Called only if the operation accepts a body. */
  readonly body: () => Promise<unknown>;
}

function requireRole(
  { role, method, path }: Operation,
  { serviceHost, caller }: ApiContext,
): void {
  const callerRole = caller.role;
  if (roleIncludes(callerRole, role)) return;
  serviceHost.auditOf(caller).roleDenied(`${method.toUpperCase()} ${path}`);
  const message = `This operation requires the role "${role}", but you have "${callerRole}"`;
  throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED", message);
}

/**
 * Checks the caller's role, validates the input and runs the operation. Throws
 * CLUSTER_AUTHORIZATION_FAILED, before reading the body, if the role is insufficient, and `ConsoleError`
 * for invalid input. Errors of the operation propagate.
 */
export async function runOperation(
  operation: Operation,
  raw: RawInput,
  context: ApiContext,
): Promise<unknown> {
  requireRole(operation, context);
  const { params, query = EMPTY_OBJECT, body, run } = operation;
  const input = {
    params: validate(params ?? EMPTY_OBJECT, raw.params) as Record<string, unknown>,
    query: validate(query, raw.query) as Record<string, unknown>,
    body: body === undefined ? undefined : validate(body, await raw.body()),
  };
  return await run(input, context);
}

/** Returns the operation and path parameters for a path relative to `/api/v1`. Throws `ConsoleError`. */
export function matchOperation(
  operations: readonly Operation[],
  method: Operation["method"],
  path: string,
): { readonly operation: Operation; readonly params: { readonly [name: string]: string } } {
  const parts = path.split("/").map(decodeSegment);
  for (const operation of operations) {
    const template = operation.path.split("/");
    const matches = operation.method === method && template.length === parts.length &&
      template.every((part, i) => part.startsWith("{") || part === parts[i]);
    if (!matches) continue;
    const params = template.flatMap((part, i) =>
      part.startsWith("{") ? [[part.slice(1, -1), parts[i]]] : []
    );
    return { operation, params: Object.fromEntries(params) };
  }
  const route = `${method.toUpperCase()} ${path}`;
  throw new ConsoleError(
    404,
    "RESOURCE_NOT_FOUND",
    `Route ${route} not found. See /api/v1/docs for the available routes.`,
  );
}

function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    const message = `Invalid URL encoding in "${part}". Write a "%" in a name as %25.`;
    throw new ConsoleError(400, "INVALID_REQUEST", message);
  }
}
