/** Calls with one answer: each is an operation of the REST API, whose JSON has the messages' form. */
import {
  type DescMessage,
  type DescMethod,
  type DescService,
  fromJson,
  type JsonObject,
  type JsonValue,
  type Message,
  toJson,
} from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import type { ServiceHost } from "../../host.ts";
import { ApiContext } from "../http/context.ts";
import type { Operation } from "../http/operation.ts";
import { runOperation } from "../http/run_operation.ts";
import { askerOf } from "./asker_value.ts";
import { connectError } from "./errors.ts";

/** Times that REST has as numbers, though they have 64 bits here. */
const NUMBERS = ["timestamp"];

/** As REST has it: settings that are to be unset are null. */
function bodyOf(request: JsonObject): JsonObject {
  const { unset, ...body } = request as { unset?: readonly string[] } & JsonObject;
  if (unset !== undefined) {
    const nulls = Object.fromEntries(unset.map((name) => [name, null]));
    body.configs = { ...(body.configs as JsonObject | undefined), ...nulls };
  }
  if (Array.isArray(body.records)) body.records = body.records.map(recordOf);
  return withNumbers(body) as JsonObject;
}

/** Protobuf's JSON omits empty strings, which REST requires. */
function contentOf(given: JsonValue | undefined): JsonValue | undefined {
  return given === undefined ? undefined : { data: "", ...given as JsonObject };
}

function withoutUndefined(fields: Record<string, JsonValue | undefined>): JsonObject {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as JsonObject;
}

function headerOf(given: JsonObject): JsonObject {
  const defaults: JsonObject = given.sourceIndex === undefined ? { name: "", value: null } : {};
  return { ...defaults, ...withoutUndefined({ ...given, value: contentOf(given.value) }) };
}

/** In REST, an absent value is null, unless it is copied from a source record. */
function recordOf(given: JsonValue): JsonObject {
  const { unset = [], key, value, headers, ...rest } = given as JsonObject;
  const nulls = [...unset as string[], ...(rest.source === undefined ? ["value"] : [])];
  return {
    ...Object.fromEntries(nulls.map((name) => [name, name === "headers" ? [] : null])),
    ...rest,
    ...withoutUndefined({
      key: contentOf(key),
      value: contentOf(value),
      headers: (headers as JsonObject[] | undefined)?.map(headerOf),
    }),
  };
}

function withNumbers(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(withNumbers);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [
      name,
      NUMBERS.includes(name) && typeof inner === "string" ? Number(inner) : withNumbers(inner),
    ]),
  );
}

const shapeOf = (schema: unknown) =>
  Object.keys((schema as { readonly shape?: object } | undefined)?.shape ?? {});

/** What a request says, by where the operation takes it. */
function givenBy(operation: Operation, request: JsonObject) {
  const [inPath, inQuery] = [shapeOf(operation.params), shapeOf(operation.query)];
  const part = (isIn: (name: string) => boolean) =>
    Object.fromEntries(Object.entries(request).filter(([name]) => isIn(name)));
  const isElsewhere = (name: string) => inPath.includes(name) || inQuery.includes(name);
  const body = bodyOf(part((name) => !isElsewhere(name)));
  return {
    params: part((name) => inPath.includes(name)),
    query: part((name) => inQuery.includes(name) && !inPath.includes(name)),
    body: () => Promise.resolve(body),
  };
}

/** Answers a method by an operation. */
export function byOperation(surface: ServiceHost, operation: Operation, method: DescMethod) {
  return async (request: Message, context: HandlerContext): Promise<Message> => {
    try {
      using api = new ApiContext(surface, askerOf(context));
      const json = toJson(method.input as DescMessage, request) as JsonObject;
      const answer = await runOperation(operation, givenBy(operation, json), api);
      // REST may tell more than the messages have.
      return fromJson(method.output, answer as JsonValue, { ignoreUnknownFields: true });
    } catch (error) {
      throw connectError(error, surface.logger);
    }
  };
}

export type Unary = readonly [method: Operation["method"], path: string];

/** The methods of a service that are operations. */
export function unaryMethods(
  surface: ServiceHost,
  operations: readonly Operation[],
  service: DescService,
  unary: Readonly<Record<string, Unary>>,
): Record<string, ReturnType<typeof byOperation>> {
  return Object.fromEntries(
    Object.entries(unary).map(([name, [method, path]]) => {
      const operation = operations.find((each) => each.method === method && each.path === path);
      if (operation === undefined) throw new Error(`There is no operation ${method} ${path}`);
      return [name, byOperation(surface, operation, service.method[name])];
    }),
  );
}
