/** Parses request bodies. As in Kafka Connect, a number or boolean in a config becomes its JSON text. */
import type { JsonObject } from "../../../connect/data/record.ts";
import { TARGET_STATES, type TargetState } from "../../../connect/store/connector.ts";
import { fromExactJson } from "../../../connect/store/offset_records.ts";
import { isExactNumber, parseExactJson } from "../../../lib/text/exact_json.ts";
import { readBody } from "../../http/body.ts";
import { badRequest, ConnectError } from "../core/errors.ts";
import { CONFIG_BYTES_MAX } from "../core/limits.ts";
import type { RequestedConfig } from "../core/plugins.ts";
import type { RequestedOffset } from "../core/sink_offsets.ts";

/** Leaves room for the indentation of a config of the maximum size. */
const BODY_BYTES_MAX = 2 * CONFIG_BYTES_MAX;

type Fields = Readonly<Record<string, unknown>>;

export async function readJson(request: Request): Promise<unknown> {
  const bytes = await readBody(request, {
    bytesMax: BODY_BYTES_MAX,
    tooLarge: () => new ConnectError(413, `The request body exceeds ${BODY_BYTES_MAX} bytes`),
  });
  try {
    return parseExactJson(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
  } catch (error) {
    // The parser's message may quote a password, so only the position is reported.
    const position = /\(line \d+ column \d+\)$/.exec(String(error))?.[0];
    throw badRequest(
      `The request body is not valid JSON in UTF-8${position ? ` ${position}` : ""}`,
    );
  }
}

function requireObject(value: unknown, what: string, known?: readonly string[]): Fields {
  if (typeof value !== "object" || value === null || Array.isArray(value) || isExactNumber(value)) {
    throw badRequest(`${what} must be a JSON object`);
  }
  const unknown = known && Object.keys(value).find((field) => !known.includes(field));
  if (unknown === undefined) return value as Fields;
  throw badRequest(`Unrecognized field "${unknown}". The known fields are: ${known!.join(", ")}`);
}

function toText(value: unknown, field: string): string | null {
  if (value === null || value === undefined) return null;
  if (isExactNumber(value)) return value.rawJSON;
  if (typeof value !== "object") return String(value);
  throw badRequest(`The value of "${field}" must be a string, a number or a boolean`);
}

export function parseConfigBody(body: unknown, what = "The request body"): RequestedConfig {
  const entries = Object.entries(requireObject(body, what));
  return new Map(entries.map(([key, value]) => [key, toText(value, key)]));
}

export interface CreateRequest {
  readonly name: string;
  readonly config: RequestedConfig;
  readonly initialState?: TargetState;
}

export function parseCreateBody(body: unknown): CreateRequest {
  const fields = requireObject(body, "The request body", ["name", "config", "initial_state"]);
  const stateText = toText(fields.initial_state, "initial_state");
  const initialState = TARGET_STATES.find((state) => state === stateText?.toUpperCase());
  if (stateText !== null && initialState === undefined) {
    throw badRequest(`Invalid initial_state "${stateText}". Use ${TARGET_STATES.join(", ")}.`);
  }
  const name = toText(fields.name, "name")?.trim() ?? "";
  return { name, config: parseConfigBody(fields.config, '"config"'), initialState };
}

function parseFlatObject(value: unknown, field: string): JsonObject | null {
  if (value === null || value === undefined) return null;
  // Nested values are never valid, and converting them could overflow the stack.
  const fields = Object.entries(requireObject(value, `"${field}"`)).map(([name, each]) => {
    const isNested = typeof each === "object" && each !== null && !isExactNumber(each);
    return [name, isNested ? (Array.isArray(each) ? [] : {}) : fromExactJson(each)];
  });
  return Object.fromEntries(fields);
}

export function parseOffsetsBody(body: unknown): RequestedOffset[] {
  const offsets = requireObject(body, "The request body", ["offsets"]).offsets ?? [];
  if (!Array.isArray(offsets)) throw badRequest('"offsets" must be a JSON array');
  return offsets.map((entry) => {
    const fields = requireObject(entry, 'Each entry of "offsets"', ["partition", "offset"]);
    return {
      partition: parseFlatObject(fields.partition, "partition"),
      offset: parseFlatObject(fields.offset, "offset"),
    };
  });
}

export function parseTablesBody(body: unknown, countMin: number): string[] {
  const { tables } = requireObject(body, "The request body", ["tables"]);
  const isName = (table: unknown): boolean => typeof table === "string" && table !== "";
  if (Array.isArray(tables) && tables.length >= countMin && tables.every(isName)) return tables;
  throw badRequest('"tables" must be an array of names, such as ["public.orders"]');
}
