/** ByteArrayConverter, BooleanConverter and the big-endian number converters. */
import { typeName, typeTest } from "../data/check_value.ts";
import { DataError } from "../data/errors.ts";
import type { PrimitiveType, Schema } from "../data/schema.ts";
import type { Value } from "../data/value.ts";
import type { ConverterPlugin } from "../plugins/plugin.ts";

function binaryConverter<T extends Value>(
  name: string,
  type: PrimitiveType,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
): ConverterPlugin {
  const ownSchema: Schema = { type, optional: true };
  const isValid = typeTest(ownSchema);
  const isNarrowInteger = type === "int16" || type === "int32";
  const ignoresSchemaOfNull = type !== "bytes" && type !== "boolean";
  return {
    type: "converter",
    roles: ["converter", "header_converter"],
    config: {},
    create: () => ({
      encode(_topic, schema, given) {
        if (given === null && ignoresSchemaOfNull) return null;
        if (schema !== null && schema.type !== type) {
          throw new DataError(`Invalid schema type for ${name}: ${schema.type.toUpperCase()}`);
        }
        if (given === null) return null;
        // Without a schema, every integer is a bigint.
        const value = isNarrowInteger && typeof given === "bigint" ? Number(given) : given;
        if (isValid(value)) return encode(value as T);
        throw new DataError(`${name} cannot encode this ${typeName(given)} as ${type}`);
      },
      decode: (_topic, bytes) => ({
        schema: ownSchema,
        value: bytes === null ? null : decode(bytes),
      }),
    }),
  };
}

function fixedSizeConverter<T extends Value>(
  name: string,
  type: PrimitiveType,
  size: number,
  set: (view: DataView, value: T) => void,
  get: (view: DataView) => T,
): ConverterPlugin {
  const encode = (value: T) => {
    const bytes = new Uint8Array(size);
    set(new DataView(bytes.buffer), value);
    return bytes;
  };
  return binaryConverter(name, type, encode, (bytes) => {
    if (bytes.length === size) return get(new DataView(bytes.buffer, bytes.byteOffset, size));
    throw new DataError(`${name} expects a length of ${size}, but got ${bytes.length} bytes`);
  });
}

function numberConverter(name: string, method: "Int16" | "Int32" | "Float32" | "Float64") {
  return fixedSizeConverter<number>(
    name,
    method.toLowerCase() as PrimitiveType,
    Number(method.slice(-2)) / 8,
    (view, value) => view[`set${method}`](0, value),
    (view) => view[`get${method}`](0),
  );
}

function readBoolean(view: DataView): boolean {
  if (view.getUint8(0) > 1) throw new DataError("BooleanConverter expects the byte 0 or 1");
  return view.getUint8(0) === 1;
}

const copy = (bytes: Uint8Array) => new Uint8Array(bytes);

/** The converters by the simple name of their class. */
export const BINARY_CONVERTERS = {
  ByteArrayConverter: binaryConverter("ByteArrayConverter", "bytes", copy, copy),
  BooleanConverter: fixedSizeConverter<boolean>(
    "BooleanConverter",
    "boolean",
    1,
    (view, value) => view.setUint8(0, Number(value)),
    readBoolean,
  ),
  ShortConverter: numberConverter("ShortConverter", "Int16"),
  IntegerConverter: numberConverter("IntegerConverter", "Int32"),
  LongConverter: fixedSizeConverter<bigint>(
    "LongConverter",
    "int64",
    8,
    (view, value) => view.setBigInt64(0, value),
    (view) => view.getBigInt64(0),
  ),
  FloatConverter: numberConverter("FloatConverter", "Float32"),
  DoubleConverter: numberConverter("DoubleConverter", "Float64"),
};
