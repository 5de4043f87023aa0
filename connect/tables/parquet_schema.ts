/** Maps columns to a Parquet schema, as in Appendix A of the Iceberg specification. */
import type { SchemaElement } from "hyparquet-writer";
import type { Column, PrimitiveColumnType, SimpleKind } from "./columns.ts";

/** Leads from a cell to one of its fields, or to all of its elements or map entries. */
interface Step {
  readonly field: number | null;
  /** The levels of the cells that it reaches, unless they are null. */
  readonly definition: number;
  readonly repetition: number;
}

interface Route {
  /** Starts with the root. */
  readonly path: SchemaElement[];
  readonly steps: readonly Step[];
  readonly definitionMax: number;
  readonly repetitionMax: number;
}

/** A primitive column at any depth. */
export interface Leaf extends Route {
  readonly id: number;
  readonly type: PrimitiveColumnType;
}

type ElementType = Omit<SchemaElement, "name">;

const SIMPLE_TYPES: Readonly<Record<SimpleKind, ElementType>> = {
  boolean: { type: "BOOLEAN" },
  int: { type: "INT32" },
  long: { type: "INT64" },
  float: { type: "FLOAT" },
  double: { type: "DOUBLE" },
  date: { type: "INT32", converted_type: "DATE", logical_type: { type: "DATE" } },
  time: { type: "INT64", logical_type: { type: "TIME", isAdjustedToUTC: false, unit: "MICROS" } },
  timestamp: {
    type: "INT64",
    logical_type: { type: "TIMESTAMP", isAdjustedToUTC: false, unit: "MICROS" },
  },
  timestamptz: {
    type: "INT64",
    converted_type: "TIMESTAMP_MICROS",
    logical_type: { type: "TIMESTAMP", isAdjustedToUTC: true, unit: "MICROS" },
  },
  string: { type: "BYTE_ARRAY", converted_type: "UTF8", logical_type: { type: "STRING" } },
  uuid: { type: "FIXED_LEN_BYTE_ARRAY", type_length: 16, logical_type: { type: "UUID" } },
  binary: { type: "BYTE_ARRAY" },
};

function decimalStorage(precision: number): ElementType {
  if (precision <= 18) return { type: precision <= 9 ? "INT32" : "INT64" };
  const bitsWithSign = precision * Math.log2(10) + 1;
  return { type: "FIXED_LEN_BYTE_ARRAY", type_length: Math.ceil(bitsWithSign / 8) };
}

function elementType({ type }: Column): ElementType {
  switch (type.kind) {
    case "struct":
      return { num_children: type.fields.length };
    case "list":
      return { num_children: 1, converted_type: "LIST", logical_type: { type: "LIST" } };
    case "map":
      return { num_children: 1, converted_type: "MAP", logical_type: { type: "MAP" } };
    case "fixed":
      return { type: "FIXED_LEN_BYTE_ARRAY", type_length: type.length };
    case "decimal": {
      const digits = { precision: type.precision, scale: type.scale };
      return {
        ...decimalStorage(type.precision),
        ...digits,
        converted_type: "DECIMAL",
        logical_type: { type: "DECIMAL", ...digits },
      };
    }
    default:
      return SIMPLE_TYPES[type.kind];
  }
}

function descend(parent: Route, field: number | null, elements: SchemaElement[]): Route {
  const path = [...parent.path, ...elements];
  const count = (type: string) => path.filter((each) => each.repetition_type === type).length;
  const repetition = count("REPEATED");
  const definition = repetition + count("OPTIONAL");
  const steps = [...parent.steps, { field, definition, repetition }];
  return { path, steps, definitionMax: definition, repetitionMax: repetition };
}

function elementOf(column: Column): SchemaElement {
  const repetition_type = column.required ? "REQUIRED" : "OPTIONAL";
  return { name: column.name, field_id: column.id, repetition_type, ...elementType(column) };
}

function leavesOfFields(fields: readonly Column[], parent: Route): Leaf[] {
  return fields.flatMap((field, i) => leavesAt(field, descend(parent, i, [elementOf(field)])));
}

function leavesAt({ id, type }: Column, route: Route): Leaf[] {
  if (type.kind === "struct") return leavesOfFields(type.fields, route);
  if (type.kind === "list") {
    const group = { name: "list", repetition_type: "REPEATED", num_children: 1 } as const;
    return leavesAt(type.element, descend(route, null, [group, elementOf(type.element)]));
  }
  if (type.kind === "map") {
    const group = { name: "key_value", repetition_type: "REPEATED", num_children: 2 } as const;
    return leavesOfFields([type.key, type.value], descend(route, null, [group]));
  }
  return [{ ...route, id, type }];
}

/** Returns the leaves in file order. Their paths share the elements of common ancestors. */
export function leavesOf(columns: readonly Column[]): Leaf[] {
  const path = [{ name: "table", num_children: columns.length }];
  return leavesOfFields(columns, { path, steps: [], definitionMax: 0, repetitionMax: 0 });
}
