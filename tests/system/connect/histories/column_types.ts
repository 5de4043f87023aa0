/** The column types of generated schemas. Values and defaults are SQL expressions. */
export interface ColumnType {
  readonly values: readonly string[];
  /** A default that is not a constant. */
  readonly computedDefault?: string;
  /** The types that a migration may change it to. */
  readonly retypes?: readonly string[];
}

/** 6,400 characters that do not compress, so PostgreSQL stores them out of line (TOAST). */
function large(salt: number): string {
  return `large_text(${salt})`;
}

export const PRELUDE = `
  CREATE TYPE mood AS ENUM ('sad', 'fine');
  CREATE FUNCTION large_text(salt int) RETURNS text LANGUAGE sql
    AS $$ SELECT string_agg(md5((salt * i)::text), '') FROM generate_series(1, 200) i $$`;

export const COLUMN_TYPES: Readonly<Record<string, ColumnType>> = {
  "smallint": { values: ["7", "0", "-32000"], retypes: ["integer"] },
  "integer": { values: ["5", "-1", "2000000000"], retypes: ["bigint", "text", "numeric(16,4)"] },
  "bigint": { values: ["3", "9007199254740993"], retypes: ["text", "integer"] },
  "numeric(10,2)": { values: ["1.25", "0", "-99999.99"], retypes: ["numeric(16,4)", "integer"] },
  "numeric(16,4)": { values: ["0.0049", "12345.6789"], retypes: ["numeric(10,2)", "numeric"] },
  "numeric": { values: ["0.000001", "123456789012345678901234.5"] },
  "real": { values: ["1.5", "0.1"], retypes: ["float8"] },
  "float8": { values: ["0.123456789012345", "-1e100"], computedDefault: "random()" },
  "boolean": { values: ["true", "false"], retypes: ["text", "integer"] },
  "varchar(8)": { values: ["'short'", "''"], retypes: ["text"] },
  "text": { values: ["'it''s 茶'", large(1), large(2), large(3)], retypes: ["varchar(8)"] },
  "bytea": { values: ["'\\x00ff'", `${large(4)}::bytea`] },
  "jsonb": { values: [`'{"a": [1, null]}'`, `to_jsonb(${large(5)})`], retypes: ["text"] },
  "uuid": {
    values: ["'6f1c0f0e-3b1a-4c57-9d0e-0a1b2c3d4e5f'", "md5('a')::uuid"],
    computedDefault: "gen_random_uuid()",
    retypes: ["text"],
  },
  "date": {
    values: ["'2024-02-29'", "'1969-12-31'"],
    computedDefault: "current_date",
    retypes: ["timestamp"],
  },
  "timestamp(3)": { values: ["'2024-05-05 10:00:00.123'"], retypes: ["timestamp"] },
  "timestamp": { values: ["'2024-05-05 10:00:00.123456'"], retypes: ["timestamptz", "date"] },
  "timestamptz": { values: ["'2001-02-03 04:05:06.789012+02'"], computedDefault: "now()" },
  "interval": { values: ["'1 month 2 days 3 seconds'", "'90 minutes'"] },
  "integer[]": { values: ["'{1,NULL,3}'", "'{}'"] },
  "mood": { values: ["'fine'", "'sad'"], retypes: ["text"] },
};

/** Each function returns a different key for each number. */
export const KEY_TYPES: Readonly<Record<string, (n: number) => string>> = {
  "integer": (n) => `${n}`,
  "bigint": (n) => `9007199254740993 + ${n}`,
  "text": (n) => `(date '2024-01-01' + ${n})::text`,
  "uuid": (n) => `md5('${n}')::uuid`,
  "bytea": (n) => `int4send(${n})`,
  "numeric(6,2)": (n) => `${n}.50`,
  "date": (n) => `date '2024-01-01' + ${n}`,
  "timestamptz(3)": (n) => `to_timestamp(1700000000.12 + ${n})`,
};
