import type { z } from "zod";

export type Method = "get" | "post" | "put" | "patch" | "delete";

/**
 * One method on one path. The router and the OpenAPI generator both read this declaration.
 *
 * Each service extends it with a `run` handler. The handlers differ because the order of
 * authorization, lookup and validation decides which error a client gets, and the registry and
 * the proxy must follow Confluent's order.
 */
export interface Operation<
  Params extends z.ZodObject = z.ZodObject,
  Query extends z.ZodObject = z.ZodObject,
  Body extends z.ZodType = z.ZodType,
  Result extends z.ZodType = z.ZodType,
> {
  readonly method: Method;
  /** Relative to the service's root, such as `/topics/{topic}`. */
  readonly path: string;
  /** Regular expressions by path parameter. The route matches only if they do. */
  readonly pathPatterns?: Readonly<Record<string, string>>;
  /** The section of the OpenAPI document that lists the operation. */
  readonly tag?: string;
  readonly summary?: string;
  readonly description?: string;
  /** The path parameters (default: strings). */
  readonly params?: Params;
  readonly query?: Query;
  readonly body?: Body;
  readonly isBodyOptional?: boolean;
  /** Media types of the request body, the default first (default: JSON, if there is a `body`). */
  readonly bodyTypes?: readonly string[];
  /** The status on success (default: 200, or 204 if there is no `response`). */
  readonly status?: number;
  readonly response?: Result;
  /** Other successful responses, by status. */
  readonly otherResponses?: Readonly<Record<number, z.ZodType>>;
  /** Media types of the response, the default first (default: JSON). */
  readonly contentTypes?: readonly string[];
}

/** Matches each `{name}` in an operation's path. */
export const PATH_PARAMETER = /\{(\w+)\}/g;
