/**
 * Declares a REST API operation. Its input and output schemas are used both to validate requests
 * and to generate the OpenAPI document.
 */
import type { z } from "zod";
import type { Role } from "../../host.ts";
import type { Operation as HttpOperation } from "../../http/operation.ts";
import type { ApiContext } from "./context.ts";

type EmptyObject = z.ZodObject<Record<never, never>>;

interface OperationDefinition<
  Params extends z.ZodObject,
  Query extends z.ZodObject,
  Body extends z.ZodType,
  Result extends z.ZodType,
> extends HttpOperation<Params, Query, Body, Result> {
  readonly tag: string;
  readonly summary: string;
  /** The minimum role required. ACLs may restrict access further. */
  readonly role: Role;
  readonly status?: 200 | 201;
  readonly response: Result;
  /** A more detailed body that some error responses have in place of `ApiError`. */
  readonly failure?: z.ZodType;
  /** May throw `ConsoleError`, `KafkaError` and `ConnectionError`. */
  run(
    input: {
      readonly params: z.output<Params>;
      readonly query: z.output<Query>;
      readonly body: z.output<Body>;
    },
    context: ApiContext,
  ): Promise<z.input<Result> | Response> | z.input<Result> | Response;
}

export type Operation = OperationDefinition<z.ZodObject, z.ZodObject, z.ZodType, z.ZodType>;

/** Declares an operation, inferring its input types from the schemas. */
export function operation<
  Params extends z.ZodObject = EmptyObject,
  Query extends z.ZodObject = EmptyObject,
  Body extends z.ZodType = z.ZodUndefined,
  Result extends z.ZodType = z.ZodType,
>(definition: OperationDefinition<Params, Query, Body, Result>): Operation {
  return definition as unknown as Operation;
}
