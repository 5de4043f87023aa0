/** Runs operations: for requests by HTTP, and for whoever wants to hear of changes to what they answer. */
import { z } from "zod";
import { includes } from "../../host.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { ApiContext } from "./context.ts";
import type { Operation } from "./operation.ts";
import { invalidRequest, Problem } from "./problem.ts";

const NOTHING = z.strictObject({});

/** A part of a request as its schema has it. Throws `Problem`. */
export function checked<T extends z.ZodType>(schema: T, given: unknown): z.output<T> {
  const parsed = schema.safeParse(given);
  if (parsed.success) return parsed.data;
  const known = schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
  throw invalidRequest(parsed.error, known);
}

export interface Given {
  readonly params: unknown;
  readonly query: unknown;
  /** Asked for where the operation takes one. */
  readonly body: () => Promise<unknown>;
}

function requireRole({ role, method, path }: Operation, { surface, asker }: ApiContext): void {
  const own = asker.role;
  if (includes(own, role)) return;
  surface.auditOf(asker).roleDenied(`${method.toUpperCase()} ${path}`);
  const message = `This needs the role "${role}"; you have "${own}"`;
  throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED", message);
}

/**
 * Throws CLUSTER_AUTHORIZATION_FAILED before anything is read for whose role does not allow it, `Problem` for what
 * the operation does not take, and what that itself throws.
 */
export async function runOperation(
  operation: Operation,
  given: Given,
  context: ApiContext,
): Promise<unknown> {
  requireRole(operation, context);
  const { params, query = NOTHING, body, run } = operation;
  const input = {
    params: checked(params ?? NOTHING, given.params) as Record<string, unknown>,
    query: checked(query, given.query) as Record<string, unknown>,
    body: body === undefined ? undefined : checked(body, await given.body()),
  };
  return await run(input, context);
}

/** The operation for a path below `/api/v1`, and the parameters in it. Throws `Problem`. */
export function operationAt(
  operations: readonly Operation[],
  method: Operation["method"],
  path: string,
): { readonly operation: Operation; readonly params: { readonly [name: string]: string } } {
  const parts = path.split("/").map(decoded);
  for (const operation of operations) {
    const own = operation.path.split("/");
    const isSame = operation.method === method && own.length === parts.length &&
      own.every((part, i) => part.startsWith("{") || part === parts[i]);
    if (!isSame) continue;
    const params = own.flatMap((part, i) =>
      part.startsWith("{") ? [[part.slice(1, -1), parts[i]]] : []
    );
    return { operation, params: Object.fromEntries(params) };
  }
  const asked = `${method.toUpperCase()} ${path}`;
  throw new Problem(
    404,
    "RESOURCE_NOT_FOUND",
    `There is no ${asked}. /api/v1/docs tells what there is.`,
  );
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch (error) {
    if (!(error instanceof URIError)) throw error;
    const message = `"${part}" is not encoded as URLs want it: a "%" in a name is written %25.`;
    throw new Problem(400, "INVALID_REQUEST", message);
  }
}
