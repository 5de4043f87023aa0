/** Registers a service's operations with Hono. */
import type { Context, Env, Hono } from "hono";
import { type Operation, PATH_PARAMETER } from "./operation.ts";

export interface RouteHandlers<E extends Env, O extends Operation> {
  /** Prepended to every path, such as `/api/v1`. */
  readonly prefix?: string;
  /** Handles a request that matches an operation. HEAD matches a GET operation. */
  run(operation: O, context: Context<E>): Response | Promise<Response>;
  /** Handles any other method on a known path, including OPTIONS. `allowed` is in uppercase. */
  otherMethod(allowed: readonly string[], context: Context<E>): Response;
}

/** An operation's path in Hono's notation, such as `/topics/:topic`. */
export function routePath({ path, pathPatterns = {} }: Operation): string {
  return path.replace(
    PATH_PARAMETER,
    (_, name: string) => name in pathPatterns ? `:${name}{${pathPatterns[name]}}` : `:${name}`,
  );
}

/** If several operations match a request, the first one handles it. */
export function addOperations<E extends Env, O extends Operation>(
  app: Hono<E>,
  operations: readonly O[],
  { prefix = "", run, otherMethod }: RouteHandlers<E, O>,
): void {
  for (const operation of operations) {
    const method = operation.method.toUpperCase();
    app.on(method, prefix + routePath(operation), (context) => run(operation, context));
  }
  for (const [path, siblings] of Map.groupBy(operations, routePath)) {
    const allowed = siblings.map(({ method }) => method.toUpperCase());
    app.all(prefix + path, (context) => otherMethod(allowed, context));
  }
}
