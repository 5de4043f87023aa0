/** Writes the records that Debezium produced for every column type, and compares the rows with the source's. */
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { CDC_CASES, type CdcCase, runsOn } from "../../../../tests/support/connect/cdc/cases.ts";
import { CREATE_TYPES } from "../../../../tests/support/connect/cdc/columns.ts";
import {
  type EncodedRecord,
  readRecording,
} from "../../../../tests/support/connect/cdc/recording.ts";
import {
  POSTGRES_MAJOR_VERSION,
  PostgresServer,
  postgresTest,
} from "../../../../tests/support/connect/postgres.ts";
import { SinkDatabase, UPSERT } from "../../../../tests/support/connect/postgres_sink.ts";
import { jsonDecoder, type RecordParts } from "../../../../tests/support/connect/sink_context.ts";
import { quoteIdentifier } from "../connection.ts";

const CONFIG = { ...UPSERT, "quote.identifiers": "true", "schema.evolution": "basic" };

/** Debezium's numeric intervals have no months, and its times have no offset. */
const LOSSY_TIMES = ["timetz", "interval", "timetz[]"];

/** For each case, the columns for which Debezium's records do not contain every value exactly. */
const LOSSY_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  // Arrays lose their lower bound, and a varbit its leading zeros.
  others: ["varbit", "integer[]"],
  unknown: [],
  // Decimals lose NaN and infinity, and those without a declared scale their trailing zeros.
  decimal_precise: ["numeric(10,2)", "numeric", "numeric[]"],
  decimal_string: [],
  time_adaptive: LOSSY_TIMES,
  // This mode has only milliseconds, but its intervals are exact.
  time_connect: ["time", "timestamp", "timetz", "time[]", "timetz[]", "timestamp[]"],
  // 24:00 becomes 00:00.
  time_isostring: ["time", "time(3)", ...LOSSY_TIMES],
  binary_bytes: [],
};

/** Their schemas do not identify the source's types, so a created table has text or bytes. */
const ONLY_EXISTING = ["unknown", "decimal_string", "binary_bytes"];

/** A created table has a boolean for bit(1), and bit(20) for varbit(20), because their schemas are the same. */
const DROP_AMBIGUOUS = 'ALTER TABLE t DROP IF EXISTS "bit(1)", DROP IF EXISTS "varbit(20)"';

const decode = jsonDecoder({ "replace.null.with.default": "false" });

function decoded(
  records: readonly EncodedRecord[],
  topic: string,
  decoder = decode,
): RecordParts[] {
  return records.filter((record) => record.topic === "shop.public.t")
    .map(({ key, value }) => ({ topic, key: decoder(key), value: decoder(value) }));
}

/** Returns the columns of `t` whose text differs in the copy, after a cast to their type. */
async function differences({ connection }: SinkDatabase, copy: string): Promise<string[]> {
  const { rows: columns } = await connection.query<{ name: string; type: string }>(
    `SELECT attname AS name, format_type(atttypid, atttypmod) AS type FROM pg_attribute
     WHERE attrelid = 't'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
  );
  const checks = columns.map(({ name, type }) => {
    const column = quoteIdentifier(name);
    return `bool_or(t.${column}::text IS DISTINCT FROM c.${column}::text::${type}::text) ${column}`;
  });
  const { rows: [differs] } = await connection.query(
    `SELECT ${checks.join(", ")} FROM t FULL JOIN ${copy} c USING (id)`,
  );
  return columns.map(({ name }) => name).filter((name) => differs[name] === "t");
}

async function runSource(db: SinkDatabase, { setup, changes }: CdcCase): Promise<void> {
  await db.reset(`${CREATE_TYPES} ${setup}; CREATE TABLE existing (LIKE t INCLUDING ALL);
    INSERT INTO existing SELECT * FROM t`);
  for (const sql of changes) await db.connection.query(sql);
}

postgresTest("PostgreSQL sink: Debezium's records restore the source's rows", async (test) => {
  await using server = await PostgresServer.start();
  await using connection = await server.connect();
  const db = new SinkDatabase(server, connection);
  const recording = await readRecording();
  const caseOf = (name: string) => CDC_CASES.find((each) => each.name === name)!;
  for (const [name, lossy] of Object.entries(LOSSY_COLUMNS)) {
    if (!runsOn(caseOf(name), POSTGRES_MAJOR_VERSION)) continue;
    await test.step(name, async () => {
      await runSource(db, caseOf(name));
      await connection.query("TRUNCATE existing");
      for (const table of ["existing", ...ONLY_EXISTING.includes(name) ? [] : ["created"]]) {
        if (table === "created") await connection.query(DROP_AMBIGUOUS);
        await db.write(CONFIG, [decoded(recording.get(name)!, table)]);
        assertEquals(await differences(db, table), lossy, table);
      }
    });
  }
  await test.step("TOAST placeholders, with and without schemas", async () => {
    const withoutSchema = jsonDecoder({ "schemas.enable": "false" });
    const payload = (text: string | null) =>
      withoutSchema(JSON.stringify(JSON.parse(text!).payload));
    for (const decoder of [decode, payload]) {
      await runSource(db, caseOf("toast"));
      await db.write(CONFIG, [decoded(recording.get("toast")!, "existing", decoder)]);
      assertEquals(await db.rows("existing"), await db.rows("t"));
    }
  });
  await test.step("a table is created for all defaults and propagated types", async () => {
    await db.reset();
    for (const name of ["defaults", "source_types"]) {
      const records = decoded(recording.get(name)!, name);
      await db.write({ "schema.evolution": "basic" }, [records]);
      assertEquals((await db.rows(name)).length, Math.max(1, records.length));
    }
  });
});
