/**
 * The default codec: the JSON codec of `takhin/streams`. A job need not keep its classes, so they are
 * removed first, and the codec rejects only the values whose content would be lost.
 */
import {
  isBoxedPrimitive,
  isDate,
  isMap,
  isNativeError,
  isPromise,
  isSet,
  isTypedArray,
} from "node:util/types";
import { json } from "../codecs/json.ts";
import { isPlainObject } from "../codecs/json_text.ts";
import type { Codec } from "./api.d.ts";

/** Whether a class instance has its content in internal slots or private fields, which JSON cannot see. */
function hasHiddenContent(value: object): boolean {
  if (isMap(value) || isSet(value) || isNativeError(value) || isPromise(value)) return true;
  if (isTypedArray(value) || Object.keys(value).length > 0) return false;
  for (let each = value; !isPlainObject(each);) {
    each = Object.getPrototypeOf(each);
    if (Reflect.ownKeys(each).some((key) => key !== "constructor")) return true;
  }
  return false;
}

function applyToJson(value: unknown, key: string): unknown {
  // Its `toJSON` returns null.
  if (isDate(value) && Number.isNaN(value.getTime())) return NaN;
  const toJson = (value as { toJSON?: unknown } | null | undefined)?.toJSON;
  return typeof toJson === "function" ? toJson.call(value, key) : value;
}

/** Makes the lossless conversions of `JSON.stringify`, and leaves other values for the codec to reject. */
function withoutClasses(input: unknown, key: string, ancestors: object[]): unknown {
  const value = applyToJson(input, key);
  if (typeof value !== "object" || value === null) return value;
  if (isBoxedPrimitive(value)) return value.valueOf();
  const isInstance = !Array.isArray(value) && !isPlainObject(value);
  if (isInstance && hasHiddenContent(value)) return value;
  if (ancestors.includes(value)) {
    throw new TypeError(`A job's data is circular: remove the reference in the property "${key}"`);
  }
  ancestors.push(value);
  const converted = Array.isArray(value)
    ? Array.from(value, (item, index) => withoutClasses(item, String(index), ancestors) ?? null)
    : Object.fromEntries(
      Object.entries(value)
        // A bound method belongs to the class, not to the content.
        .filter(([, item]) => !(isInstance && typeof item === "function"))
        .map(([name, item]) => [name, withoutClasses(item, name, ancestors)]),
    );
  ancestors.pop();
  return converted;
}

export function jsonCodec<T>(largeNumbers?: "reject" | "string"): Codec<T> {
  // Without a schema, it is synchronous and ignores the topic.
  const codec = json(undefined, { largeNumbers }) as Codec<unknown>;
  return {
    encode: (data) => codec.encode(withoutClasses(data, "", [])),
    decode: (value) => (value === null ? null : codec.decode(value)) as T,
  };
}
