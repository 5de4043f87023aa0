/**
 * Reads a message from JSON without losing anything. The library rounds 64-bit integers that are written as numbers,
 * and silently ignores or alters some invalid input. This module corrects the former and rejects the latter.
 */
import { mayHaveEscapedName, parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import { integerText } from "../../integer_text.ts";
import { SchemaDataError } from "../../parsed_schema.ts";
import {
  type DescExtension,
  type DescField,
  type DescMessage,
  fromJson,
  fromJsonString,
  type JsonValue,
  type Message,
  type Registry,
  ScalarType,
  ValueSchema,
} from "../runtime.ts";
import { FREE_FORM, WRAPPED_IN_ANY } from "./shape.ts";

/** The library rejects deeper messages. */
const DEPTH_MAX = 100;
/** Each message is an object with lists or maps, and the innermost values are one more level. */
const JSON_DEPTH_MAX = 2 * DEPTH_MAX + 1;
/** Text without a match has no number that a double could turn into another integer. */
const MAYBE_INEXACT = /[\d.]{16}|\d[eE][-+]?\d/;
const WRAPPER = /^google\.protobuf\.(?:U?Int(?:32|64)|Float|Double|Bool|String|Bytes)Value$/;
const TYPE_URL_PREFIX = "type.googleapis.com/";
const NOT_INTEGERS: readonly ScalarType[] = [
  ScalarType.DOUBLE,
  ScalarType.FLOAT,
  ScalarType.BOOL,
  ScalarType.STRING,
  ScalarType.BYTES,
];

/** A JSON object or array. */
type Holder = Record<string, unknown>;

function isHolder(value: unknown): value is Holder {
  return typeof value === "object" && value !== null;
}

function fail(path: string, reason: string): never {
  throw new SchemaDataError(`cannot decode ${path} from JSON: ${reason}`);
}

/** `Date.parse` turns February 30 into a day in March. */
function isCalendarDate(timestamp: string): boolean {
  const date = timestamp.slice(0, "2000-01-01".length);
  const parsed = new Date(`${date}T00:00:00Z`);
  return Number.isNaN(parsed.getTime()) || parsed.toISOString().startsWith(date);
}

const fieldsByKey = new WeakMap<DescMessage, ReadonlyMap<string, DescField>>();

function findField(message: DescMessage, key: string): DescField | undefined {
  let fields = fieldsByKey.get(message);
  if (fields === undefined) {
    fields = new Map(
      message.fields.flatMap((field) => [[field.name, field], [field.jsonName, field]]),
    );
    fieldsByKey.set(message, fields);
  }
  return fields.get(key);
}

/**
 * Walks JSON along its message type. Values of the wrong shape are left for the library to report.
 */
class JsonInspector {
  /** Whether a number was replaced by its exact digits. */
  isChanged = false;
  readonly #sources = new Map<unknown, Map<string, string>>();

  constructor(readonly registry: Registry) {}

  /** Returns a holder with the value under the empty key, because the value itself may be a number to replace. */
  parse(json: string): Holder {
    if (!MAYBE_INEXACT.test(json)) return { "": parsePlainJson(json) };
    const sources = this.#sources;
    const holders: Holder[] = [];
    parsePlainJson(json, function (this: Holder, key, value, context?: { source: string }) {
      if (typeof value === "number" && MAYBE_INEXACT.test(context!.source)) {
        sources.set(this, (sources.get(this) ?? new Map()).set(key, context!.source));
      }
      // The last call is for the root.
      holders[0] = this;
      return value;
    });
    return holders[0];
  }

  scalar(type: ScalarType, holder: Holder, key: string, path: string): void {
    if (NOT_INTEGERS.includes(type)) return;
    const source = this.#sources.get(holder)?.get(key);
    if (source === undefined) return;
    holder[key] = integerText(source) ??
      fail(path, `${source} is not an integer of at most 64 bits`);
    this.isChanged = true;
  }

  message(type: DescMessage, holder: Holder, key: string, path: string, depth: number): void {
    const { typeName } = type;
    const value = holder[key];
    if (depth > DEPTH_MAX) return;
    if (FREE_FORM.test(typeName)) this.freeForm(value, path, depth);
    else if (WRAPPER.test(typeName)) this.scalar(type.fields[0].scalar!, holder, key, path);
    else if (typeof value === "string") this.time(typeName, value, path);
    else if (!isHolder(value)) return;
    else if (typeName === "google.protobuf.Any") this.any(value, path, depth);
    else this.fields(type, value, path, depth);
  }

  freeForm(value: unknown, path: string, depth: number): void {
    if (typeof value === "string" && !value.isWellFormed()) {
      fail(path, "a string has an unpaired surrogate");
    }
    if (typeof value === "number" && !Number.isFinite(value)) {
      fail(path, "a number is out of range");
    }
    if (!isHolder(value) || depth > DEPTH_MAX) return;
    for (const part of Object.entries(value).flat()) this.freeForm(part, path, depth + 1);
  }

  time(typeName: string, text: string, path: string): void {
    if (typeName === "google.protobuf.Timestamp" && !isCalendarDate(text)) {
      fail(path, `"${text}" is not a valid date`);
    }
    if (typeName === "google.protobuf.Duration" && !/^-?\d+(?:\.\d{1,9})?s$/.test(text)) {
      fail(path, `"${text}" is not a duration such as "1.5s", with at most 9 decimal places`);
    }
  }

  any(value: Holder, path: string, depth: number): void {
    const url = value["@type"];
    if (typeof url !== "string") return;
    const type = this.registry.getMessage(url.slice(url.lastIndexOf("/") + 1));
    if (type === undefined) return;
    if (url.includes("/") && url !== TYPE_URL_PREFIX + type.typeName) {
      fail(path, `the prefix of the type URL "${url}" cannot be preserved: use ${TYPE_URL_PREFIX}`);
    }
    if (!WRAPPED_IN_ANY.test(type.typeName) || !Object.hasOwn(value, "value")) {
      return this.fields(type, value, path, depth + 1);
    }
    const extra = Object.keys(value).find((key) => key !== "@type" && key !== "value");
    if (extra !== undefined) fail(path, `key "${extra}" is unknown`);
    this.message(type, value, "value", path, depth + 1);
  }

  fields(type: DescMessage, value: Holder, path: string, depth: number): void {
    for (const key of Object.keys(value)) {
      const field = findField(type, key) ?? this.extension(type, key, path);
      if (field === undefined) continue;
      const member = value[key];
      const here = `${path}.${key}`;
      if (field.fieldKind !== "list" && field.fieldKind !== "map") {
        this.value(field, value, key, here, depth);
      } else if (isHolder(member)) {
        for (const item of Object.keys(member)) this.value(field, member, item, here, depth);
      }
    }
  }

  extension(type: DescMessage, key: string, path: string): DescExtension | undefined {
    const found = /^\[.+\]$/.test(key) ? this.registry.getExtension(key.slice(1, -1)) : undefined;
    if (found === undefined) return undefined;
    const { typeName } = found.extendee;
    if (typeName !== type.typeName) fail(path, `${key} extends ${typeName}, not ${type.typeName}`);
    if (type.proto.options?.messageSetWireFormat) {
      fail(path, "message_set_wire_format is not supported");
    }
    return found;
  }

  value(
    field: DescField | DescExtension,
    holder: Holder,
    key: string,
    path: string,
    depth: number,
  ): void {
    if (field.message !== undefined) this.message(field.message, holder, key, path, depth + 1);
    else if (field.scalar !== undefined) this.scalar(field.scalar, holder, key, path);
  }
}

/** Throws `SchemaDataError`, or the library's errors. */
export function readJsonMessage(type: DescMessage, json: string, registry: Registry): Message {
  const inspector = new JsonInspector(registry);
  const root = inspector.parse(json);
  inspector.message(type, root, "", type.typeName, 0);
  // The library calls `JSON.parse`, which can misread an escaped name.
  if (!inspector.isChanged && !mayHaveEscapedName(json)) {
    return fromJsonString(type, json, { registry });
  }
  // Duplicate keys are only detected in the text.
  fromJsonString(ValueSchema, json, { recursionLimit: JSON_DEPTH_MAX });
  return fromJson(type, root[""] as JsonValue, { registry });
}
