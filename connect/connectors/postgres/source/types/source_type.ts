/** Describes a column's SQL type as JDBC does, for `*.propagate.source.type`. */
import type { SqlType } from "../database/catalog.ts";
import { numericLimits } from "./numeric.ts";
import { precisionOf } from "./temporal.ts";
import { UNLIMITED_LENGTH } from "./type_mapping.ts";

type Size = readonly [length: number, scale: number];

const FIXED_SIZES: ReadonlyMap<string, Size> = new Map(Object.entries<Size>({
  bool: [1, 0],
  char: [1, 0],
  int2: [5, 0],
  int4: [10, 0],
  oid: [10, 0],
  int8: [19, 0],
  float4: [8, 8],
  float8: [17, 17],
  date: [13, 0],
}));
/** The lengths without a fraction. */
const TIME_LENGTHS: ReadonlyMap<string, number> = new Map(
  Object.entries({ time: 8, timetz: 14, timestamp: 22, timestamptz: 28 }),
);
const SERIALS: ReadonlyMap<string, string> = new Map(
  Object.entries({ int2: "smallserial", int4: "serial", int8: "bigserial" }),
);
const UNCONSTRAINED_NUMERIC_LENGTH = 131_089;
const INTERVAL_LENGTH = 49;

export function sizeOf({ base, modifier, element }: SqlType): Size {
  if (element !== null) return sizeOf(element);
  const timeLength = TIME_LENGTHS.get(base);
  if (timeLength !== undefined) {
    const precision = precisionOf(modifier);
    return [timeLength + (precision === 0 ? 0 : 1 + Math.max(precision, 2)), precision];
  }
  if (base === "interval") return [INTERVAL_LENGTH, modifier < 0 ? 6 : modifier & 0xffff];
  if (base === "numeric") {
    const limits = numericLimits(modifier);
    return [limits?.precision ?? UNCONSTRAINED_NUMERIC_LENGTH, limits?.scale ?? 0];
  }
  if (modifier >= 0 && (base === "varchar" || base === "bpchar")) return [modifier - 4, 0];
  if (modifier >= 0 && (base === "bit" || base === "varbit")) return [modifier, 0];
  return FIXED_SIZES.get(base) ?? [UNLIMITED_LENGTH, 0];
}

export function jdbcTypeName({ name }: SqlType, defaultExpression: string | null): string {
  return (defaultExpression?.includes("nextval(") ? SERIALS.get(name) : undefined) ?? name;
}

export function sourceTypeParameters(
  column: string,
  typeName: string,
  [length, scale]: Size,
): Record<string, string> {
  return {
    "__debezium.source.column.type": typeName.toUpperCase(),
    "__debezium.source.column.length": String(length),
    "__debezium.source.column.scale": String(scale),
    "__debezium.source.column.name": column,
  };
}
