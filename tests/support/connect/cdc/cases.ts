/** Configs and SQL for which the PostgreSQL source must produce the same records as Debezium. */
import { quoteIdentifier, quoteLiteral } from "../../../../connect/connectors/postgres/sql.ts";
import {
  BINARIES,
  CREATE_TYPES,
  DEFAULTS,
  NUMBERS,
  OMITTED_ARRAYS,
  OTHERS,
  TEMPORALS,
  type TypeCase,
  UNKNOWNS,
} from "./columns.ts";

/** The cases run one after another in a database that `TEMPLATE_SQL` has prepared. */
export interface CdcCase {
  readonly name: string;
  readonly config: Readonly<Record<string, string>>;
  /** Runs after `RESET_SQL`, and before the connector starts. */
  readonly setup: string;
  /** Transactions that run once the connector streams. */
  readonly changes: readonly string[];
}

/** Running `END_SQL` after the changes produces a record that marks the end of a case. */
export const TEMPLATE_SQL = `${CREATE_TYPES} CREATE TABLE the_end (id int PRIMARY KEY);`;
export const END_SQL = "INSERT INTO the_end VALUES (1); DELETE FROM the_end";

/** Removes the tables and the publication of the previous case. Its slot may stay. */
export const RESET_SQL = `
  DROP PUBLICATION IF EXISTS dbz_publication;
  DO $$ DECLARE name text; BEGIN
    FOR name IN SELECT format('%I.%I', schemaname, tablename) FROM pg_tables
      WHERE schemaname !~ '^(pg_|information_schema)' AND tablename <> 'the_end'
    LOOP EXECUTE 'DROP TABLE IF EXISTS ' || name; END LOOP;
  END $$;
  DROP SCHEMA IF EXISTS "My Schema";`;

/** Returns a case's config without the keys of the connection. */
export function caseConfig({ name, config }: CdcCase): Record<string, string> {
  const names = { "slot.name": name, "topic.prefix": "shop" };
  return { ...names, "plugin.name": "pgoutput", ...config };
}

/** Whether a major version of PostgreSQL has the features of a case, and streams it as recorded. */
export function runsOn({ name, setup }: CdcCase, version: number): boolean {
  // Before version 15, the server also sends empty transactions, which changes `source.sequence`.
  if (setup.includes("numeric(3,5)") || name === "skipped") return version >= 15;
  return version >= 14 || !(setup.includes("multirange") || name === "messages");
}

/** The snapshot and the stream both get every value, and a row of nulls. */
function typeCase(name: string, types: readonly TypeCase[], config = {}): CdcCase {
  const columns = types.map(([type]) => `${quoteIdentifier(type.replaceAll('"', "'"))} ${type}`);
  const rowCount = Math.max(...types.map((type) => type.length));
  const insert = (firstId: number) => {
    const rows = Array.from({ length: rowCount }, (_, row) => {
      const values = types.map(([, ...values]) =>
        row < values.length ? quoteLiteral(values[row]) : "NULL"
      );
      return `(${firstId + row}, ${values.join(", ")})`;
    });
    return `INSERT INTO t VALUES ${rows.join(", ")}`;
  };
  const setup = `CREATE TABLE t (id int PRIMARY KEY, ${columns.join(", ")}); ${insert(0)}`;
  return { name, config, setup, changes: [insert(100)] };
}

const TYPE_CASES = [
  typeCase("others", OTHERS),
  typeCase("omitted", [...UNKNOWNS, ...OMITTED_ARRAYS]),
  typeCase("unknown", UNKNOWNS, { "include.unknown.datatypes": "true" }),
  ...["precise", "double", "string"].map((mode) =>
    typeCase(`decimal_${mode}`, NUMBERS, { "decimal.handling.mode": mode })
  ),
  ...[
    "adaptive",
    "adaptive_time_microseconds",
    "connect",
    "isostring",
    "microseconds",
    "nanoseconds",
  ].map((mode) =>
    typeCase(`time_${mode}`, TEMPORALS, {
      "time.precision.mode": mode,
      "interval.handling.mode": mode === "connect" ? "string" : "numeric",
    })
  ),
  ...["bytes", "base64", "base64-url-safe", "hex"].map((mode) =>
    typeCase(`binary_${mode.replaceAll("-", "_")}`, BINARIES, {
      "binary.handling.mode": mode,
      "hstore.handling.mode": mode === "hex" ? "map" : "json",
    })
  ),
];

const ITEMS = `CREATE TABLE items (id int PRIMARY KEY, name text NOT NULL, note text);
  INSERT INTO items VALUES (1, 'a', NULL), (2, 'b', 'x');`;
const ITEM_CHANGES = [
  "INSERT INTO items VALUES (3, 'c', NULL); UPDATE items SET note = 'y' WHERE id = 1",
  "UPDATE items SET id = 4 WHERE id = 2",
  "UPDATE items SET note = note WHERE id = 4",
  "DELETE FROM items WHERE id = 1",
  "TRUNCATE items",
];
const itemCase = (name: string, config: CdcCase["config"], setup = ""): CdcCase => ({
  name,
  config,
  setup: ITEMS + setup,
  changes: ITEM_CHANGES,
});
const FULL = "ALTER TABLE items REPLICA IDENTITY FULL";

const ALL_TYPES = [...NUMBERS, ...TEMPORALS, ...BINARIES, ...OTHERS];
const INSERT_DEFAULTS = `INSERT INTO t DEFAULT VALUES;
  INSERT INTO clocks VALUES (DEFAULT, '2024-01-01', '2024-01-01', '2024-01-01', '2024-01-01', NULL)`;
const PARTITIONS = `CREATE TABLE p (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
  CREATE TABLE p_low PARTITION OF p FOR VALUES FROM (0) TO (10);
  CREATE TABLE p_high PARTITION OF p FOR VALUES FROM (10) TO (20);
  INSERT INTO p VALUES (1, 'a'), (11, 'b')`;
const PARTITION_CHANGES = ["INSERT INTO p VALUES (2, 'c')", "UPDATE p SET id = 12 WHERE id = 1"];
const ODD_NAMES = `CREATE SCHEMA "My Schema";
  CREATE TABLE "My Schema"."1-é$" ("Key_1" int PRIMARY KEY, "2 b" text);
  INSERT INTO "My Schema"."1-é$" VALUES (1, 'a')`;
const ODD_CHANGE = `INSERT INTO "My Schema"."1-é$" VALUES (2, 'b')`;

const TABLE_CASES: readonly CdcCase[] = [
  itemCase("identity_default", {}),
  itemCase("identity_full", { "skipped.operations": "none" }, FULL),
  itemCase("no_tombstones", {
    "tombstones.on.delete": "false",
    "skip.messages.without.change": "true",
    "extended.headers.enabled": "false",
    "snapshot.mode": "no_data",
  }, FULL),
  itemCase("skipped", { "skipped.operations": "u,c" }),
  itemCase("transactions", { "provide.transaction.metadata": "true" }),
  itemCase("heartbeats", { "heartbeat.interval.ms": "3600000" }),
  itemCase("custom_key", {
    "message.key.columns": "public.items:name,id",
    "column.exclude.list": "public.items.note",
    "topic.delimiter": "_",
  }, FULL),
  itemCase("column_mappers", {
    "column.mask.with.3.chars": "public.items.note",
    "column.truncate.to.0.chars": "public.items.name",
    "column.propagate.source.type": ".*\\.id",
  }),
  {
    name: "hashes",
    config: {
      "column.mask.hash.SHA-256.with.salt.pepper": "public.t.(a|b)",
      "column.mask.hash.v2.MD5.with.salt.pepper": "public.t.c",
      "column.truncate.to.2.chars": "public.t.(d|e|f)",
    },
    setup: `CREATE TABLE t (a text, b varchar(9), c text, d text, e bytea, f char(2));
      INSERT INTO t VALUES ('é😀', 'b', 'é😀', 'abc', 'abc', 'a'), (NULL, NULL, NULL, NULL, NULL, NULL)`,
    changes: [],
  },
  {
    name: "source_types",
    config: { "datatype.propagate.source.type": ".*" },
    setup: `CREATE TABLE t (id serial PRIMARY KEY, b bigserial, ${
      ALL_TYPES.map(([type], i) => `c${i} ${type}`)
    }, d time(1), e timestamptz(1), f interval(3), g interval hour to minute)`,
    changes: ["INSERT INTO t DEFAULT VALUES"],
  },
  {
    name: "keys",
    config: {},
    setup: `CREATE TABLE composite (a int, b text, c int, PRIMARY KEY (b, a) INCLUDE (c));
      CREATE TABLE keyless (a int); ALTER TABLE keyless REPLICA IDENTITY FULL;
      CREATE TABLE indexed (a int NOT NULL, b int NOT NULL, c int);
      CREATE UNIQUE INDEX i ON indexed (b, a); ALTER TABLE indexed REPLICA IDENTITY USING INDEX i;
      CREATE TABLE uniq (a int UNIQUE, b int); ALTER TABLE uniq REPLICA IDENTITY FULL;
      CREATE TABLE computed (a int PRIMARY KEY, b int GENERATED ALWAYS AS (a * 2) STORED);
      INSERT INTO composite VALUES (1, 'x', 0); INSERT INTO keyless VALUES (1), (2), (3);
      INSERT INTO indexed VALUES (1, 2, 3); INSERT INTO uniq VALUES (1, 2), (NULL, 3);
      INSERT INTO computed VALUES (1)`,
    changes: [
      "UPDATE composite SET c = 1; DELETE FROM composite",
      "UPDATE keyless SET a = 4 WHERE a = 1; DELETE FROM keyless WHERE a = 2",
      "UPDATE indexed SET c = 4; UPDATE indexed SET a = 5; DELETE FROM indexed",
      "UPDATE uniq SET b = 4 WHERE a = 1; INSERT INTO computed VALUES (2)",
    ],
  },
  {
    name: "not_null",
    config: { "snapshot.mode": "no_data" },
    setup: `CREATE TABLE t (id int PRIMARY KEY, d int NOT NULL DEFAULT 5, ${
      ALL_TYPES.map(([type], i) => `c${i} ${type} NOT NULL`)
    }); INSERT INTO t VALUES (1, 1, ${ALL_TYPES.map(([, value]) => quoteLiteral(value))})`,
    changes: ["DELETE FROM t"],
  },
  {
    name: "defaults",
    config: {},
    setup: `CREATE TABLE t (${DEFAULTS.map((column, i) => `c${i} ${column}`)});
      CREATE TABLE clocks (id serial PRIMARY KEY, a timestamptz NOT NULL DEFAULT now(),
        b timestamp DEFAULT CURRENT_TIMESTAMP, c date DEFAULT CURRENT_DATE,
        d timestamp(3) DEFAULT CURRENT_TIMESTAMP(3), e timestamp DEFAULT (now() AT TIME ZONE 'utc'));
      ${INSERT_DEFAULTS}`,
    changes: [INSERT_DEFAULTS],
  },
  {
    name: "toast",
    config: { "snapshot.mode": "no_data" },
    setup: `CREATE TABLE t (id int PRIMARY KEY, n int, a text, b bytea, c jsonb, d text[], e int[],
        f bigint[], g hstore, h uuid[], i bytea[]);
      ALTER TABLE t ${[..."abcdeghi"].concat("f").map((c) => `ALTER ${c} SET STORAGE EXTERNAL`)};
      INSERT INTO t SELECT 1, 0, x, x::bytea, to_jsonb(x), ARRAY[x], array_fill(1, '{999}'),
        array_fill(1::bigint, '{999}'), hstore('k', x), array_fill(md5(x)::uuid, '{999}'),
        ARRAY[x::bytea] FROM repeat('x', 3000) x`,
    changes: ["UPDATE t SET n = 1"],
  },
  { name: "partitions", config: {}, setup: PARTITIONS, changes: PARTITION_CHANGES },
  {
    name: "partition_root",
    config: {
      "publish.via.partition.root": "true",
      "publication.autocreate.mode": "filtered",
      "table.include.list": "public.p,public.the_end",
    },
    setup: PARTITIONS,
    changes: PARTITION_CHANGES,
  },
  ...["none", "avro", "avro_unicode"].map((mode) => ({
    name: `names_${mode}`,
    config: {
      "topic.prefix": "my-shop",
      "schema.name.adjustment.mode": mode,
      "field.name.adjustment.mode": mode,
    },
    setup: ODD_NAMES,
    changes: [ODD_CHANGE],
  })),
  {
    name: "messages",
    config: { "message.prefix.exclude.list": "hid.*" },
    setup: ITEMS,
    changes: [
      "SELECT pg_logical_emit_message(true, 'outbox', 'hello')",
      "SELECT pg_logical_emit_message(true, 'hidden', 'x')",
      "SELECT pg_logical_emit_message(false, 'ping', 'now')",
    ],
  },
];

export const CDC_CASES: readonly CdcCase[] = [...TYPE_CASES, ...TABLE_CASES];
