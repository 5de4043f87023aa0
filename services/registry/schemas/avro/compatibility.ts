/**
 * Whether data of one schema can be read with another (Avro specification, "Schema Resolution"), with the kinds
 * and places of Avro's Java library, which Confluent's registry tells.
 */
import type { Incompatibility } from "../parsed_schema.ts";
import {
  type AvroType,
  type EnumType,
  type Field,
  type FixedType,
  fullName,
  type NamedAvroType,
  type RecordType,
} from "./types.ts";

/** What a reader takes for a writer's type besides its own. */
const PROMOTED: Readonly<Partial<Record<AvroType["kind"], readonly AvroType["kind"][]>>> = {
  long: ["int"],
  float: ["int", "long"],
  double: ["int", "long", "float"],
  bytes: ["string"],
  string: ["bytes"],
};

/** Why data that `writer` has written cannot be read with `reader`; empty where it can. */
export function avroIncompatibilities(reader: AvroType, writer: AvroType): Incompatibility[] {
  const resolution = new Resolution();
  const found = resolution.compare(reader, writer, []);
  return resolution.ambiguous === null ? found : [resolution.ambiguous];
}

type Path = readonly string[];

function pathText(path: Path): string {
  const escaped = path.map((part) => part.replaceAll("~", "~0").replaceAll("/", "~1"));
  return `/${escaped.join("/")}`;
}

/** What is found by comparing two types, where they are first met. */
class Resolution {
  /** By reader and writer; a pair that is being compared has no reasons yet, which ends recursion. */
  private readonly known = new Map<AvroType, Map<AvroType, Incompatibility[]>>();
  /** A field that takes its value from two others spoils everything, wherever it is. */
  ambiguous: Incompatibility | null = null;

  compare(reader: AvroType, writer: AvroType, path: Path): Incompatibility[] {
    let writers = this.known.get(reader);
    if (writers === undefined) this.known.set(reader, writers = new Map());
    const known = writers.get(writer);
    if (known !== undefined) return known;
    writers.set(writer, []);
    const reasons = this.reasons(reader, writer, path);
    writers.set(writer, reasons);
    return reasons;
  }

  private reasons(reader: AvroType, writer: AvroType, path: Path): Incompatibility[] {
    if (writer.kind === "union") {
      return writer.branches.flatMap((branch, i) => {
        const at = [...path, String(i)];
        if (reader.kind !== "union") return this.compare(reader, branch, at);
        return this.compare(reader, branch, []).length === 0 ? [] : [missingBranch(branch, at)];
      });
    }
    if (reader.kind === "union") {
      const isRead = reader.branches.some((branch) =>
        this.compare(branch, writer, []).length === 0
      );
      return isRead ? [] : [missingBranch(writer, path)];
    }
    if (reader.kind === "array" && writer.kind === "array") {
      return this.compare(reader.items, writer.items, [...path, "items"]);
    }
    if (reader.kind === "map" && writer.kind === "map") {
      return this.compare(reader.values, writer.values, [...path, "values"]);
    }
    if (reader.kind === "record" && writer.kind === "record") {
      return [...otherName(reader, writer, path), ...this.fields(reader, writer, path)];
    }
    if (reader.kind === "enum" && writer.kind === "enum") {
      return [...otherName(reader, writer, path), ...missingSymbols(reader, writer, path)];
    }
    if (reader.kind === "fixed" && writer.kind === "fixed") {
      return [...otherName(reader, writer, path), ...otherSize(reader, writer, path)];
    }
    if (reader.kind === writer.kind || PROMOTED[reader.kind]?.includes(writer.kind)) return [];
    return [otherType(reader, writer, path)];
  }

  private fields(reader: RecordType, writer: RecordType, path: Path): Incompatibility[] {
    return reader.fields.flatMap((field, i) => {
      const at = [...path, "fields", String(i)];
      const [written, second] = writtenFields(field, writer);
      if (second !== undefined) this.ambiguous ??= ambiguous(field, [written, second], at);
      if (written !== undefined) return this.compare(field.type, written.type, [...at, "type"]);
      if (field.default !== undefined) return [];
      // The library compares such a field with the whole record: that never fits, but tells another kind.
      if (field.type.kind === "enum" && field.type.default !== null) {
        return this.compare(field.type, writer, [...at, "type"]);
      }
      return [{
        kind: "READER_FIELD_MISSING_DEFAULT_VALUE",
        path: pathText(at),
        message:
          `The field '${field.name}' (path '${pathText(at)}') is in the %reader schema only: ` +
          "it needs a default there",
        detail: field.name,
      }];
    });
  }
}

/** The writer's fields from which a reader's one could take its value: by its name or one of its aliases. */
function writtenFields(field: Field, writer: RecordType): Field[] {
  const names = [field.name, ...field.aliases];
  return names.flatMap((name) => writer.fields.filter((each) => each.name === name));
}

function ambiguous(field: Field, written: readonly Field[], path: Path): Incompatibility {
  const names = written.map(({ name }) => `'${name}'`).join(" and ");
  return {
    kind: "READER_FIELD_AMBIGUOUS",
    path: pathText(path),
    message: `The field '${field.name}' of the %reader schema stands for ${names} of the %writer ` +
      "schema: remove an alias",
    detail: field.name,
  };
}

/** Names count without their namespaces, or by the reader's aliases. */
function otherName(reader: NamedAvroType, writer: NamedAvroType, path: Path): Incompatibility[] {
  if (reader.name === writer.name || reader.aliases.includes(fullName(writer))) return [];
  const at = pathText([...path, "name"]);
  const [old, now] = [fullName(writer), fullName(reader)];
  return [{
    kind: "NAME_MISMATCH",
    path: at,
    message:
      `The type '${old}' of the %writer schema is '${now}' in the %reader one (path '${at}'): ` +
      "keep the name, or make the other one an alias",
    detail: `expected: ${fullName(writer)}`,
  }];
}

function missingSymbols(reader: EnumType, writer: EnumType, path: Path): Incompatibility[] {
  const missing = writer.symbols.filter((symbol) => !reader.symbols.includes(symbol)).sort();
  if (missing.length === 0 || reader.default !== null) return [];
  const at = pathText([...path, "symbols"]);
  const detail = `[${missing.join(", ")}]`;
  return [{
    kind: "MISSING_ENUM_SYMBOLS",
    path: at,
    message:
      `The symbols ${detail} of the %writer schema are unknown to the %reader one (path '${at}'), whose ` +
      "enum has no default",
    detail,
  }];
}

function otherSize(reader: FixedType, writer: FixedType, path: Path): Incompatibility[] {
  if (reader.size === writer.size) return [];
  const at = pathText([...path, "size"]);
  return [{
    kind: "FIXED_SIZE_MISMATCH",
    path: at,
    message:
      `A fixed type has ${writer.size} bytes in the %writer schema and ${reader.size} in the ` +
      `%reader one (path '${at}')`,
    detail: `expected: ${writer.size}, found: ${reader.size}`,
  }];
}

function otherType(reader: AvroType, writer: AvroType, path: Path): Incompatibility {
  const at = pathText(path);
  return {
    kind: "TYPE_MISMATCH",
    path: at,
    message:
      `A value that is written as ${writer.kind} cannot be read as ${reader.kind} (path '${at}'): the ` +
      "%reader schema needs the type of the %writer one, or a wider one",
    detail: `reader type: ${reader.kind.toUpperCase()} not compatible with writer type: ` +
      writer.kind.toUpperCase(),
  };
}

function missingBranch(written: AvroType, path: Path): Incompatibility {
  const at = pathText(path);
  return {
    kind: "MISSING_UNION_BRANCH",
    path: at,
    message:
      `No type of the union in the %reader schema takes ${written.kind}, which the %writer ` +
      `schema may write (path '${at}')`,
    detail: `reader union lacking writer type: ${written.kind.toUpperCase()}`,
  };
}
