/** Derives a schema's default value from a column's default expression, by Debezium's rules. */
import { Decimal } from "../../../../data/decimal.ts";
import { DataError } from "../../../../data/errors.ts";
import type { Value } from "../../../../data/value.ts";
import type { SqlType } from "../database/catalog.ts";
import type { ColumnType } from "./column_type.ts";
import { numericLimits } from "./numeric.ts";
import { INTERVAL } from "./temporal_text.ts";

/** The text that represents a function call, and the literals that the type's parser accepts. */
type Rule = readonly [computed: string, literal: RegExp];

const ANY = /^/;
const integer = (digits: number): Rule => ["0", new RegExp(`^-?\\d{1,${digits}}$`)];
const FLOAT: Rule = ["0", /^(-?(\d+(\.\d+)?(e[+-]?\d+)?|Infinity)|NaN)$/];
const BITS: Rule = ["0", /^[01]*$/];
const TIMESTAMP = String.raw`\d{4,}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?`;

const RULES: ReadonlyMap<string, Rule> = new Map(Object.entries<Rule>({
  bool: ["f", /^[tf]$/],
  int2: integer(5),
  int4: integer(10),
  int8: integer(19),
  float4: FLOAT,
  float8: FLOAT,
  numeric: ["0.0", /^-?\d+(\.\d+)?$/],
  bit: BITS,
  varbit: BITS,
  text: ["", ANY],
  varchar: ["", ANY],
  bpchar: ["", ANY],
  xml: ["", ANY],
  json: ["{}", ANY],
  jsonb: ["{}", ANY],
  uuid: ["00000000-0000-0000-0000-000000000000", /^[\da-f-]{36}$/],
  date: ["1970-01-01", /^(\d{4,}-\d\d-\d\d( BC)?|-?infinity)$/],
  time: ["00:00:00", /^\d\d:\d\d:\d\d(\.\d+)?$/],
  timestamp: ["1970-01-01 00:00:00", new RegExp(`^(${TIMESTAMP}( BC)?|-?infinity)$`)],
  timestamptz: ["1970-01-01 00:00:00+00", new RegExp(`^(${TIMESTAMP}\\+00( BC)?|-?infinity)$`)],
  interval: ["00:00:00", INTERVAL],
}));

const COMPUTED = /^(\(?[\w.]+\(.*\)|(CURRENT_(TIMESTAMP|TIME|DATE)|LOCALTIME(STAMP)?)$)/is;

function firstLiteral(expression: string): string {
  const quoted = /'([^']*(?:''[^']*)*)'/.exec(expression);
  return quoted === null ? expression : quoted[1].replaceAll("''", "'");
}

/** Returns the default in the type's output format, or null if it has none. */
function defaultText(expression: string, type: SqlType): string | null {
  if (expression.startsWith("NULL::")) return null;
  if (type.labels !== null) {
    const label = firstLiteral(expression);
    return expression.startsWith("'") && type.labels.includes(label) ? label : null;
  }
  const rule = type.name === type.base ? RULES.get(type.base) : undefined;
  if (rule === undefined) return null;
  const [computed, format] = rule;
  const literal = type.base === "bool"
    ? (expression === "true" ? "t" : "f")
    : firstLiteral(expression);
  const text = COMPUTED.test(expression) ? computed : literal;
  if (!format.test(text)) return null;
  const limits = type.base === "numeric" ? numericLimits(type.modifier) : null;
  return limits === null ? text : String(Decimal.parse(text).withScale(limits.scale));
}

/** Returns null if the schema has no default. A function call, such as `now()`, counts as zero. */
export function defaultValue(expression: string | null, type: SqlType, column: ColumnType): Value {
  if (expression === null || column.schema.type === "struct") return null;
  try {
    const text = defaultText(expression, type);
    return text === null ? null : column.parse(text);
  } catch (error) {
    // A default that the schema cannot hold exactly is omitted. Rows still have their real values.
    if (error instanceof DataError) return null;
    throw error;
  }
}
