/**
 * Readable JSON forms of Avro logical types. A readable form never has both the JSON type and the length of the
 * raw form, so the writer can accept either.
 */
import { logicalAttributes } from "../../../../lib/avro/logical_types.ts";
import type { Attributes, AvroType } from "../../../../lib/avro/types.ts";
import type { JsonNumber } from "../../../../lib/text/json_tree.ts";
import { hyphenatedUuid } from "../../../../lib/uuid.ts";
import { BIG_DECIMAL, decimalCodec } from "./decimals.ts";
import { integerOf, isObject } from "./json.ts";
import type { LogicalCodec } from "./logical_codec.ts";
import { DATE, timeCodec, timestampCodec } from "./times.ts";

const UUID_PATTERN = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
const UUID_BYTES = 16;

const UUID: LogicalCodec<Uint8Array> = {
  format: (raw) => `"${hyphenatedUuid(raw)}"`,
  parse(json, reject) {
    if (typeof json === "string" && json.length === UUID_BYTES) return null;
    return typeof json === "string" && UUID_PATTERN.test(json)
      ? Uint8Array.fromHex(json.replaceAll("-", ""))
      : reject('a UUID such as "123e4567-e89b-12d3-a456-426614174000"');
  },
};

/** Each is an unsigned 32-bit little-endian integer. */
const DURATION_FIELDS = ["months", "days", "milliseconds"] as const;

const DURATION: LogicalCodec<Uint8Array> = {
  format(raw) {
    const view = new DataView(raw.buffer, raw.byteOffset, raw.length);
    return `{${DURATION_FIELDS.map((name, i) => `"${name}":${view.getUint32(4 * i, true)}`)}}`;
  },
  parse(json, reject) {
    // An ISO 8601 duration of 12 characters would otherwise be stored as 12 raw bytes.
    if (typeof json === "string" && !/^P[\d.YMWDTHS]+$/.test(json)) return null;
    const expected = `an object with ${DURATION_FIELDS.join(", ")} (unsigned 32-bit integers)`;
    if (!isObject(json) || Object.keys(json).length !== DURATION_FIELDS.length) {
      return reject(expected);
    }
    const view = new DataView(new ArrayBuffer(4 * DURATION_FIELDS.length));
    DURATION_FIELDS.forEach((name, i) => {
      const value = integerOf(json[name]);
      if (value === undefined || BigInt.asUintN(32, value) !== value) return reject(expected);
      view.setUint32(4 * i, Number(value), true);
    });
    return new Uint8Array(view.buffer);
  },
};

const INTEGER_CODECS = new Map<unknown, LogicalCodec<bigint>>([
  ["date", DATE],
  ["time-millis", timeCodec(3)],
  ["time-micros", timeCodec(6)],
  ["timestamp-millis", timestampCodec(3, "utc")],
  ["timestamp-micros", timestampCodec(6, "utc")],
  ["timestamp-nanos", timestampCodec(9, "utc")],
  ["local-timestamp-millis", timestampCodec(3, "local")],
  ["local-timestamp-micros", timestampCodec(6, "local")],
  ["local-timestamp-nanos", timestampCodec(9, "local")],
]);

/** Caches a codec per type, and returns null for a type without a valid logical type. */
function codecLookup<Raw>(
  create: (attributes: Attributes, type: AvroType) => LogicalCodec<Raw> | null,
): (type: AvroType) => LogicalCodec<Raw> | null {
  const codecs = new WeakMap<AvroType, LogicalCodec<Raw> | null>();
  return (type) => {
    if (type.attributes.size === 0) return null;
    let codec = codecs.get(type);
    if (codec === undefined) {
      codec = logicalAttributes(type).length === 0 ? null : create(type.attributes, type);
      codecs.set(type, codec);
    }
    return codec;
  };
}

/** The codec of an `int` or `long`, if any. */
export const integerCodecOf: (type: AvroType) => LogicalCodec<bigint> | null = codecLookup(
  (attributes) => INTEGER_CODECS.get(attributes.get("logicalType")) ?? null,
);

/** The codec of a `bytes` or `fixed`, if any. */
export const bytesCodecOf: (type: AvroType) => LogicalCodec<Uint8Array> | null = codecLookup(
  (attributes, type) => {
    switch (attributes.get("logicalType")) {
      case "decimal":
        return decimalCodec(
          (attributes.get("precision") as JsonNumber).value,
          Number((attributes.get("scale") as JsonNumber | undefined)?.text ?? 0),
          type.kind === "fixed" ? type.size : null,
        );
      case "big-decimal":
        return BIG_DECIMAL;
      case "uuid":
        return UUID;
      case "duration":
        return DURATION;
      default:
        return null;
    }
  },
);
