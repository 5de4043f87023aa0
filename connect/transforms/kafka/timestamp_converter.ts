/** TimestampConverter, which converts between strings, Unix times and Connect's logical types. */
import type { Clock } from "../../../lib/async/clock.ts";
import { key, type Parsed } from "../../config/config_def.ts";
import { dateFormatter } from "../../config/java_date_format.ts";
import { dateParser } from "../../config/java_date_parser.ts";
import { DAY_MS, typeName } from "../../data/check_value.ts";
import { ConfigError, DataError } from "../../data/errors.ts";
import {
  DATE,
  fieldIndex,
  LogicalType,
  type Schema,
  STRING,
  type StructSchema,
  TIME,
  TIMESTAMP,
} from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import { choiceKey, compileKey, NULL_DEFAULT_CONFIG, partTransformation } from "../definition.ts";
import {
  checkedStruct,
  fieldValues,
  inheritedMetadata,
  perSchema,
  requireMap,
  requireStruct,
  requireStructSchema,
  structSchema,
} from "../structs.ts";

const PURPOSE = "converting timestamp formats";
const DAY = BigInt(DAY_MS);
const INT64_MAX = 2n ** 63n - 1n;
const NANOSECONDS = {
  nanoseconds: 1n,
  microseconds: 1000n,
  milliseconds: 10n ** 6n,
  seconds: 10n ** 9n,
};

const CONFIG = {
  field: key.string({
    doc: "Field to convert (default: the whole key or value).",
    default: "",
    importance: "HIGH",
  }),
  "target.type": choiceKey(["string", "unix", "Date", "Time", "Timestamp"], {
    doc: "Type to convert to.",
    importance: "HIGH",
  }),
  format: key.string({
    doc: "`SimpleDateFormat` pattern for string input and output, in UTC.",
    default: "",
  }),
  "unix.precision": choiceKey(["nanoseconds", "microseconds", "milliseconds", "seconds"], {
    doc: "Unit of int64 input and of `unix` output. Conversion truncates to milliseconds.",
    default: "milliseconds",
    importance: "LOW",
  }),
  ...NULL_DEFAULT_CONFIG,
};

type Settings = Parsed<typeof CONFIG>;
type TimeType = Settings["target.type"];

const SCHEMAS: Readonly<Record<TimeType, Schema>> = {
  string: STRING,
  unix: { type: "int64", optional: false },
  Date: DATE,
  Time: TIME,
  Timestamp: TIMESTAMP,
};

function timeTypeOf({ name, type }: Schema): TimeType {
  if (name === LogicalType.timestamp) return "Timestamp";
  if (name === LogicalType.date) return "Date";
  if (name === LogicalType.time) return "Time";
  if (type === "string") return "string";
  if (type === "int64") return "unix";
  throw new DataError(
    `Schema ${name ?? type} does not correspond to a known timestamp type format`,
  );
}

/** Truncates toward zero and saturates, like Java's `TimeUnit`. */
function rescale(time: bigint, from: bigint, to: bigint): bigint {
  if (from === to) return time;
  const scaled = time * from / to;
  return scaled > INT64_MAX ? INT64_MAX : scaled < -INT64_MAX ? -INT64_MAX - 1n : scaled;
}

function timeOfDay(timeMs: bigint): bigint {
  return (timeMs % DAY + DAY) % DAY;
}

/** Converts single values, by way of Unix time in milliseconds. */
class TimeConverter {
  readonly #target: TimeType;
  readonly #unit: bigint;
  readonly #format: (timeMs: bigint) => string;
  #parse: ((text: string) => bigint | null) | undefined;

  constructor(private readonly settings: Settings, private readonly clock: Clock) {
    this.#target = settings["target.type"];
    this.#unit = NANOSECONDS[settings["unix.precision"]];
    this.#format = compileKey("format", settings.format, dateFormatter);
    if (this.#target !== "string") this.#parser();
    else if (settings.format === "") {
      throw new ConfigError(
        "format",
        "TimestampConverter requires format option to be specified when using string timestamps",
      );
    }
  }

  /** A pattern that can only format is valid for the target `string`, until a string arrives. */
  #parser(): (text: string) => bigint | null {
    return this.#parse ??= compileKey(
      "format",
      this.settings.format,
      (pattern) => dateParser(pattern, this.clock),
    );
  }

  withSchema(type: TimeType, value: Value): Value {
    return value === null ? null : this.#write(this.#read(type, value));
  }

  withoutSchema(value: Value): Value {
    if (value === null) return null;
    const timeMs = this.#readInferred(value);
    if (this.#target === "string" || this.#target === "unix") return this.#write(timeMs);
    const converted = Number(this.#write(timeMs));
    const date = new Date(this.#target === "Date" ? converted * DAY_MS : converted);
    if (Number.isNaN(date.getTime())) {
      throw new DataError("The timestamp is out of range; check unix.precision");
    }
    return date;
  }

  #readInferred(value: Value): bigint {
    if (value instanceof Date) return BigInt(value.getTime());
    if (typeof value === "bigint") return this.#read("unix", value);
    if (typeof value === "string") return this.#read("string", value);
    throw new DataError(
      `TimestampConverter does not support ${typeName(value)} values as timestamps`,
    );
  }

  #read(type: TimeType, value: Value): bigint {
    if (type === "unix") return rescale(value as bigint, this.#unit, NANOSECONDS.milliseconds);
    if (type !== "string") return BigInt(value as number | bigint) * (type === "Date" ? DAY : 1n);
    const { format } = this.settings;
    if (format === "") throw new DataError("Could not parse timestamp: set format to its pattern");
    const timeMs = this.#parser()(value as string);
    if (timeMs !== null) return timeMs;
    throw new DataError(`Could not parse timestamp: value does not match pattern (${format})`);
  }

  #write(timeMs: bigint): Value {
    switch (this.#target) {
      case "string":
        return this.#format(timeMs);
      case "unix":
        return rescale(timeMs, NANOSECONDS.milliseconds, this.#unit);
      case "Timestamp":
        return timeMs;
      case "Time":
        return Number(timeOfDay(timeMs));
      case "Date": {
        const days = Number((timeMs - timeOfDay(timeMs)) / DAY);
        if (days !== (days | 0)) {
          throw new DataError("The date is out of range; check unix.precision");
        }
        return days;
      }
    }
  }
}

export const timestampConverter = partTransformation(CONFIG, (settings, { clock }) => {
  const { field } = settings;
  const converter = new TimeConverter(settings, clock);
  const targetOf = perSchema(({ optional }: Schema): Schema => ({
    ...SCHEMAS[settings["target.type"]],
    optional,
  }));
  const convertStruct = (struct: Struct, schema: StructSchema): Struct => {
    const values = fieldValues(struct, settings["replace.null.with.default"]);
    const index = fieldIndex(struct.schema, field);
    if (index >= 0) {
      const type = timeTypeOf(struct.schema.fields[index].schema);
      values[index] = converter.withSchema(type, values[index]);
    }
    return checkedStruct(schema, values);
  };
  const structSchemaOf = perSchema((input: Schema): StructSchema => {
    const fields = requireStructSchema(input, PURPOSE).fields.map((each) =>
      each.name === field ? { name: field, schema: targetOf(each.schema) } : each
    );
    const schema = structSchema(fields, { ...inheritedMetadata(input), optional: input.optional });
    if (!(input.defaultValue instanceof Struct)) return schema;
    return { ...schema, defaultValue: convertStruct(input.defaultValue, schema) };
  });
  return (schema, value) => {
    if (schema === null) {
      if (field === "" || value === null) return { schema, value: converter.withoutSchema(value) };
      const map = requireMap(value, PURPOSE);
      const converted = converter.withoutSchema(map.get(field) ?? null);
      return { schema, value: new Map(map).set(field, converted) };
    }
    if (field === "") {
      return { schema: targetOf(schema), value: converter.withSchema(timeTypeOf(schema), value) };
    }
    const converted = structSchemaOf(schema);
    return {
      schema: converted,
      value: value === null ? null : convertStruct(requireStruct(value, PURPOSE), converted),
    };
  };
});
