/** Generates the values of golden cases from Kafka's definitions, independently of Takhin's declarations. */
import type { Json } from "../../protocol/codec/json.ts";
import { hasVersion, parseVersions, type VersionRange } from "../../protocol/schema/versions.ts";
import type { GoldenCase } from "../../protocol/testing/golden.ts";
import {
  childrenOf,
  elementType,
  fieldName,
  type FieldSpec,
  fieldVersions,
  type MessageSpec,
} from "./facts.ts";

/** Each version gets a case for each array length. Nullable fields are null at length 1. */
const ARRAY_LENGTHS = [0, 1, 2];

/** Distinct values for distinct `n` reveal swapped fields. */
function primitive(type: string, n: number): Json {
  switch (type) {
    case "bool":
      return n % 2 === 0;
    case "string":
      return `größe-${n}`;
    case "bytes":
      return btoa(`bytes-${n}`);
    case "records":
      return "";
    case "uuid":
      return btoa(String(n).padStart(16, "0")).replaceAll("=", "");
    case "int8":
      return n % 100 + 1;
    case "int64":
      return 2 ** 40 + n;
    default:
      return 300 + n;
  }
}

function sample(message: MessageSpec, version: number, length: number): Json {
  let count = length;
  const applies = (versions = "none") =>
    hasVersion(parseVersions(versions as VersionRange), version);
  const valueOf = (field: FieldSpec): Json => {
    if (length === 1 && field.tag === undefined && applies(field.nullableVersions)) return null;
    const children = childrenOf(field, message);
    const next = () => children ? structOf(children) : primitive(elementType(field), count++);
    return field.type.startsWith("[]") ? Array.from({ length }, next) : next();
  };
  const structOf = (fields: readonly FieldSpec[]): Json =>
    Object.fromEntries(
      fields.filter((field) => applies(fieldVersions(field)))
        .map((field) => [fieldName(field), valueOf(field)]),
    );
  return structOf(message.fields ?? []);
}

export function* samplesOf(message: MessageSpec): Generator<Omit<GoldenCase, "hex">> {
  const { min, max } = parseVersions(message.validVersions as VersionRange);
  for (let version = min; version <= max; version++) {
    for (const length of ARRAY_LENGTHS) {
      yield { name: message.name, version, json: sample(message, version, length) };
    }
  }
}
