import { assert, assertEquals } from "../../../../../lib/testing/assert.ts";
import { replace } from "../../../../../lib/testing/patches.ts";
import { IS_FULL_SIZE } from "../../../../../lib/testing/runs.ts";
import {
  change,
  EVOLVE,
  inSnapshot,
  writeFollowed,
} from "../../../../../tests/support/connect/captured_changes.ts";
import { PostgresServer, postgresTest } from "../../../../../tests/support/connect/postgres.ts";
import { type Fields, SinkDatabase } from "../../../../../tests/support/connect/postgres_sink.ts";
import type { RecordParts } from "../../../../../tests/support/connect/sink_context.ts";
import { RetriableError } from "../../../../data/errors.ts";
import { OPTIONAL_STRING } from "../../../../data/schema.ts";
import { PostgresConnection } from "../../connection.ts";
import { generatedColumnHeader } from "../../generated_columns.ts";

const QUERY_STRIDE = IS_FULL_SIZE ? 1 : 4;

function generating(record: RecordParts): RecordParts {
  const header = generatedColumnHeader("g", "text", "(id)::text");
  return { ...record, headers: [...record.headers ?? [], header] };
}

/** The ways in which the table can lack the expression when a change arrives. */
const INITIAL_STATES: Record<string, (db: SinkDatabase) => Promise<unknown>> = {
  "the table does not exist": () => Promise.resolve(),
  "the column does not exist": (db) => writeFollowed(db, change("c", 1)),
  "a snapshot has added the column": (db) => {
    const fields: Fields = { g: [OPTIONAL_STRING, "1"] };
    return writeFollowed(db, ...inSnapshot(1, change("r", 1, fields)).map(generating));
  },
  "the column was reported": (db) => db.write(EVOLVE, [[generating(change("c", 1))]]),
};

/** Returns false if the task needed no more than `queries` queries. */
async function interruptAfter(queries: number, write: () => Promise<unknown>): Promise<boolean> {
  const { query } = PostgresConnection.prototype;
  function value(this: PostgresConnection, ...args: Parameters<typeof query>) {
    if (queries-- <= 0) this.destroy();
    return query.apply(this, args);
  }
  const restore = replace(PostgresConnection.prototype, "query", { value });
  try {
    await write();
    return false;
  } catch (error) {
    if (!(error instanceof RetriableError)) throw error;
    return true;
  } finally {
    restore();
  }
}

async function problemsAfterRestart(db: SinkDatabase): Promise<string[]> {
  return (await writeFollowed(db)).problems.map(({ code }) => code);
}

postgresTest(
  "PostgreSQL sink: an interruption while it creates a generated column causes no false alarm",
  async () => {
    await using server = await PostgresServer.start();
    await using connection = await server.connect();
    const db = new SinkDatabase(server, connection);
    for (const [state, setUp] of Object.entries(INITIAL_STATES)) {
      for (let queries = 0, isInterrupted = true; isInterrupted; queries += QUERY_STRIDE) {
        const step = `${state}, after ${queries} queries`;
        await db.reset();
        await setUp(db);
        const known = await problemsAfterRestart(db);
        const record = generating(change("u", 1));
        isInterrupted = await interruptAfter(queries, () => writeFollowed(db, record));
        assert(isInterrupted || queries > 0, "the task was never interrupted");
        const added = (await problemsAfterRestart(db)).filter((code) => !known.includes(code));
        assertEquals(added, [], step);
        await writeFollowed(db, record);
        assertEquals(await db.rows(), ["(1,1)"], step);
        // A problem that is still stored would reappear without the column.
        await connection.query("ALTER TABLE t DROP g");
        assertEquals(await problemsAfterRestart(db), [], step);
      }
    }
  },
);
