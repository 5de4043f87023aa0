/**
 * An operation of the REST API. What it takes and what it answers is declared once, as schemas: requests
 * are checked by them, and the OpenAPI document is made of them.
 */
import type { z } from "zod";
import type { Role } from "../../host.ts";
import type { Operation as HttpOperation } from "../../http/operation.ts";
import type { ApiContext } from "./context.ts";

type Nothing = z.ZodObject<Record<never, never>>;

interface Declared<
  Params extends z.ZodObject,
  Query extends z.ZodObject,
  Body extends z.ZodType,
  Result extends z.ZodType,
> extends HttpOperation<Params, Query, Body, Result> {
  readonly tag: string;
  readonly summary: string;
  /** The least role that may ask for it. Rights of the cluster may allow less. */
  readonly role: Role;
  readonly status?: 200 | 201;
  readonly response: Result;
  /** A more detailed body that some error responses have in place of `ApiError`. */
  readonly failure?: z.ZodType;
  /** May throw `Problem`, `KafkaError` and `ConnectionError`. */
  run(
    input: {
      readonly params: z.output<Params>;
      readonly query: z.output<Query>;
      readonly body: z.output<Body>;
    },
    context: ApiContext,
  ): Promise<z.input<Result> | Response> | z.input<Result> | Response;
}

export type Operation = Declared<z.ZodObject, z.ZodObject, z.ZodType, z.ZodType>;

/** Declares an operation; the types of its input come from the schemas. */
export function operation<
  Params extends z.ZodObject = Nothing,
  Query extends z.ZodObject = Nothing,
  Body extends z.ZodType = z.ZodUndefined,
  Result extends z.ZodType = z.ZodType,
>(declared: Declared<Params, Query, Body, Result>): Operation {
  return declared as unknown as Operation;
}
