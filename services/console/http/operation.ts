/**
 * An operation of the REST API. What it takes and what it answers is declared once, as schemas: requests
 * are checked by them, and the OpenAPI document is made of them.
 */
import type { z } from "zod";
import type { Role } from "../../host.ts";
import type { ApiContext } from "./context.ts";

type Nothing = z.ZodObject<Record<never, never>>;

interface Declared<
  Params extends z.ZodObject,
  Query extends z.ZodObject,
  Body extends z.ZodType,
  Answer extends z.ZodType,
> {
  readonly method: "get" | "post" | "put" | "patch" | "delete";
  /** Below `/api/v1`, such as `/topics/{topic}`. */
  readonly path: string;
  /** The heading under which it is documented. */
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  /** The least role that may ask for it. Rights of the cluster may allow less. */
  readonly role: Role;
  readonly params?: Params;
  readonly query?: Query;
  readonly body?: Body;
  /** What a body is that is no JSON; the operation reads it itself. */
  readonly bodyTypes?: readonly string[];
  /** 200 unless given. */
  readonly status?: 200 | 201;
  readonly answer: Answer;
  /** A more detailed body that some error responses have in place of `ApiError`. */
  readonly failure?: z.ZodType;
  /** The media types of the response, if it is not JSON. */
  readonly contentTypes?: readonly string[];
  /** May throw `Problem`, `KafkaError` and `ConnectionError`. */
  run(
    input: {
      readonly params: z.output<Params>;
      readonly query: z.output<Query>;
      readonly body: z.output<Body>;
    },
    context: ApiContext,
  ): Promise<z.input<Answer> | Response> | z.input<Answer> | Response;
}

export type Operation = Declared<z.ZodObject, z.ZodObject, z.ZodType, z.ZodType>;

/** Declares an operation; the types of its input come from the schemas. */
export function operation<
  Params extends z.ZodObject = Nothing,
  Query extends z.ZodObject = Nothing,
  Body extends z.ZodType = z.ZodUndefined,
  Answer extends z.ZodType = z.ZodType,
>(declared: Declared<Params, Query, Body, Answer>): Operation {
  return declared as unknown as Operation;
}
