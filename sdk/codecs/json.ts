/** The JSON codec. Whatever it encodes, it decodes to an equal value, because stores rely on that. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { Codec, JsonOptions, StandardSchema } from "../codecs.d.ts";
import { poolable } from "./pooled_encoders.ts";
import { formatPath } from "./describe.ts";
import { findUnsupported, isPlainObject, parseJson, unsupportedError } from "./json_text.ts";
import { validatorOf } from "./standard_schema.ts";
import { encodeUtf8 } from "./utf8.ts";

/** Returns the path of a value that the schema changed. It may add defaults and strip unknown properties. */
function findChange(written: unknown, read: unknown): PropertyKey[] | undefined {
  if (written === read || written === undefined) return;
  if (Array.isArray(written)) {
    if (!Array.isArray(read) || read.length !== written.length) return [];
    for (let index = 0; index < read.length; index++) {
      const path = findChange(written[index], read[index]);
      if (path !== undefined) return [index, ...path];
    }
  } else if (isPlainObject(written)) {
    if (!isPlainObject(read)) return [];
    for (const key in read) {
      const path = findChange(written[key], read[key]);
      if (path !== undefined) return [key, ...path];
    }
  } else if (
    written?.constructor !== read?.constructor || JSON.stringify(written) !== JSON.stringify(read)
  ) {
    return [];
  }
}

function requireSupported<T>(value: T, allowsToJson: boolean): T {
  const unsupported = findUnsupported(value, allowsToJson);
  if (unsupported !== undefined) throw unsupportedError(unsupported);
  return value;
}

/** Returns the value as a consumer with the same schema would read it. */
function readBack<T>(value: T, validate: (value: unknown) => T): T {
  const isPlain = findUnsupported(value, false) === undefined;
  if (!isPlain) requireSupported(value, true);
  const read = validate(isPlain ? value : parsePlainJson(JSON.stringify(value)));
  const changed = findChange(value, read);
  // The schema's defaults have not been checked yet.
  if (changed === undefined) return requireSupported(read, true);
  throw new TypeError(
    `The schema would change ${formatPath(changed)} when the value is read again: ` +
      "write with a schema that does not transform it, and transform it with map() instead",
  );
}

/** Without it, the error of a table with a transforming schema would seem to be about a valid input record. */
const WRITE_ADVICE =
  ". Values are also validated when they are written or stored: if the schema transforms them, use map() instead";

const unchecked = <T>(value: unknown) => value as T;

/** The text forms of each JSON codec's `encode` and `decode`. With them, a client needs no array for each value. */
export const textEncoders = new WeakMap<object, (value: unknown) => string>();
export const textDecoders = new WeakMap<object, (text: string) => unknown>();

export function json<T>(schema?: StandardSchema<T>, options: JsonOptions = {}): Codec<T> {
  requireKnownOptions("the JSON codec", options, ["largeNumbers"]);
  const { largeNumbers = "reject" } = options;
  if (largeNumbers !== "reject" && largeNumbers !== "string") {
    throw new TypeError(`Invalid largeNumbers "${largeNumbers}": use "reject" or "string"`);
  }
  const validate = schema === undefined ? unchecked<T> : validatorOf(schema);
  const validateWritten = schema && validatorOf(schema, WRITE_ADVICE);
  const stringify = (value: unknown): string =>
    JSON.stringify(
      validateWritten ? readBack(value, validateWritten) : requireSupported(value, false),
    );
  const encode = poolable<T>((value, allocate) => encodeUtf8(stringify(value), allocate));
  const decode = (input: Uint8Array | string): T => parseJson(input, largeNumbers, validate);
  textEncoders.set(encode, stringify);
  textDecoders.set(decode, decode);
  return { format: "json", encode, decode };
}
