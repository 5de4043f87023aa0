/**
 * The built-in files that any schema can import: the well-known types, `google/type` and
 * Confluent's types.
 */
import type { FileElement } from "./syntax/elements.ts";
import { parseProto } from "./syntax/parse.ts";
import { PROTOBUF_FILES } from "./runtime.ts";
import { readDescriptor } from "./read_descriptor.ts";

/** Builds a message whose fields are numbered from 1. */
function message(name: string, ...fields: readonly string[]): string {
  return `message ${name} { ${fields.map((field, i) => `${field} = ${i + 1};`).join(" ")} }`;
}

/** Builds an enum whose values are numbered from 0. */
function values(name: string, ...names: readonly string[]): string {
  return `enum ${name} { ${names.map((value, i) => `${value} = ${i};`).join(" ")} }`;
}

function scalars(type: string, ...names: readonly string[]): string[] {
  return names.map((name) => `${type} ${name}`);
}

const MONTHS = [
  "JANUARY",
  "FEBRUARY",
  "MARCH",
  "APRIL",
  "MAY",
  "JUNE",
  "JULY",
  "AUGUST",
  "SEPTEMBER",
  "OCTOBER",
  "NOVEMBER",
  "DECEMBER",
];
const DAYS = ["MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY", "SUNDAY"];
const PERIODS = ["DAY", "WEEK", "FORTNIGHT", "MONTH", "QUARTER", "HALF", "YEAR"];
const ADDRESS = [
  "int32 revision",
  ...scalars("string", "region_code", "language_code", "postal_code", "sorting_code"),
  ...scalars("string", "administrative_area", "locality", "sublocality"),
  ...scalars("repeated string", "address_lines", "recipients"),
  "string organization",
];
const META_OPTIONS = ["file", "message", "field", "enum", "enum_value"].map((target) => {
  const options = target.replace(/(?:^|_)./g, (start) => start.slice(-1).toUpperCase());
  return `extend google.protobuf.${options}Options { Meta ${target}_meta = 1088; }`;
});

function google(text: string, ...imports: readonly string[]): string {
  const imported = imports.map((name) => `import "google/protobuf/${name}.proto";`).join(" ");
  return `syntax = "proto3"; package google.type; ${imported} ${text}`;
}

function confluent(packageName: string, text: string): string {
  return `syntax = "proto3"; package ${packageName}; ${text}`;
}

const TEXTS: Readonly<Record<string, string>> = {
  "google/type/calendar_period.proto": google(
    values("CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED", ...PERIODS),
  ),
  "google/type/color.proto": google(
    message(
      "Color",
      ...scalars("float", "red", "green", "blue"),
      "google.protobuf.FloatValue alpha",
    ),
    "wrappers",
  ),
  "google/type/date.proto": google(message("Date", ...scalars("int32", "year", "month", "day"))),
  "google/type/datetime.proto": google(
    `message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4;
      int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
      oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }` +
      message("TimeZone", "string id", "string version"),
    "duration",
  ),
  "google/type/dayofweek.proto": google(values("DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED", ...DAYS)),
  "google/type/decimal.proto": google(message("Decimal", "string value")),
  "google/type/expr.proto": google(
    message("Expr", ...scalars("string", "expression", "title", "description", "location")),
  ),
  "google/type/fraction.proto": google(
    message("Fraction", ...scalars("int64", "numerator", "denominator")),
  ),
  "google/type/interval.proto": google(
    message("Interval", ...scalars("google.protobuf.Timestamp", "start_time", "end_time")),
    "timestamp",
  ),
  "google/type/latlng.proto": google(
    message("LatLng", ...scalars("double", "latitude", "longitude")),
  ),
  "google/type/localized_text.proto": google(
    message("LocalizedText", ...scalars("string", "text", "language_code")),
  ),
  "google/type/money.proto": google(
    message("Money", "string currency_code", "int64 units", "int32 nanos"),
  ),
  "google/type/month.proto": google(values("Month", "MONTH_UNSPECIFIED", ...MONTHS)),
  "google/type/phone_number.proto": google(
    `message PhoneNumber { ${message("ShortCode", "string region_code", "string number")}
      oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
  ),
  "google/type/postal_address.proto": google(message("PostalAddress", ...ADDRESS)),
  "google/type/quaternion.proto": google(
    message("Quaternion", ...scalars("double", "x", "y", "z", "w")),
  ),
  "google/type/timeofday.proto": google(
    message("TimeOfDay", ...scalars("int32", "hours", "minutes", "seconds", "nanos")),
  ),
  "confluent/meta.proto": confluent(
    "confluent",
    [
      'import "google/protobuf/descriptor.proto";',
      message(
        "Meta",
        "string doc",
        "map<string, string> params",
        "repeated string tags",
        "repeated Rule rules",
      ),
      message("Rule", ...scalars("string", "name", "doc", "expr", "sql")),
      ...META_OPTIONS,
    ].join(" "),
  ),
  "confluent/type/decimal.proto": confluent(
    "confluent.type",
    message("Decimal", "bytes value", "uint32 precision", "int32 scale"),
  ),
  "confluent/type/variant.proto": confluent(
    "confluent.type",
    message("Variant", ...scalars("bytes", "metadata", "value")),
  ),
};

const files = new Map<string, FileElement>();

/** Returns a built-in file by its import path. */
export function builtInFile(path: string): FileElement | undefined {
  let file = files.get(path);
  if (file !== undefined) return file;
  const descriptor = PROTOBUF_FILES.get(path);
  if (descriptor !== undefined) file = readDescriptor(descriptor);
  else if (Object.hasOwn(TEXTS, path)) file = parseProto(TEXTS[path]);
  else return undefined;
  files.set(path, file);
  return file;
}

const pathsByName = new Map<string, string>();

/** Returns the path of the built-in file that defines a type or extension. */
export function builtInPathOf(fullName: string): string | undefined {
  if (!/^(?:google\.(?:protobuf|type)|confluent)\./.test(fullName)) return undefined;
  if (pathsByName.size === 0) {
    for (const path of [...PROTOBUF_FILES.keys(), ...Object.keys(TEXTS)]) {
      const file = builtInFile(path)!;
      const names = [...file.types, ...file.extends.flatMap(({ fields }) => fields)];
      for (const { name } of names) pathsByName.set(`${file.package}.${name}`, path);
    }
  }
  // A nested type is defined in the same file as its parent.
  for (let name = fullName; name.includes("."); name = name.slice(0, name.lastIndexOf("."))) {
    const path = pathsByName.get(name);
    if (path !== undefined) return path;
  }
  return undefined;
}
