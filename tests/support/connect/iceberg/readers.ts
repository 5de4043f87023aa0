/** One API for three independent readers of Iceberg tables and Parquet files. */
import { fileURLToPath } from "node:url";
import { parsePlainJson } from "../../../../lib/text/plain_json.ts";
import { RunningProgram } from "../../processes/running_program.ts";
import { ProgramError, PROJECT, QUOTED_CHARS } from "../../processes/spawn.ts";

export type ReaderName = "DuckDB" | "PyIceberg" | "Spark";

/**
 * Integers are `bigint`, and floats are `number`. Decimals, UUIDs, bytes (hexadecimal), dates and times
 * (ISO 8601, with microseconds) are strings. Structs and maps are objects.
 */
export type Datum = null | boolean | bigint | number | string | readonly Datum[] | TableRow;

export interface TableRow {
  readonly [column: string]: Datum;
}

/** An Iceberg table, as `namespace.name`, or a local directory of Parquet files. */
export type Source = { readonly table: string } | { readonly directory: string };

export interface Filter {
  readonly column: string;
  readonly test: "=" | "<" | ">" | "IS NULL" | "IS NOT NULL";
  /** For a comparison, the `id` of the row whose value is the literal. */
  readonly row?: number;
}

export interface ReaderSettings {
  /** The properties of an Iceberg client. */
  readonly catalog: Readonly<Record<string, string>>;
  /** If false, DuckDB starts without the S3 secret and the catalog. */
  readonly attaches: boolean;
  readonly directory: string;
  readonly env: Readonly<Record<string, string>>;
}

const CACHE = `${PROJECT}.cache/compat`;
const SCRIPT = fileURLToPath(new URL("reader.py", import.meta.url));
const RESPONSE = /^response /;
/** Spark needs minutes to start or to respond while the other checks share its cores. */
const RESPONSE_TIMEOUT_MS = 900_000;

function revive(_key: string, parsed: unknown): unknown {
  const value = parsed as { $integer?: string; $float?: string } | null;
  if (value?.$integer !== undefined) return BigInt(value.$integer);
  return value?.$float === undefined ? value : Number(value.$float);
}

/** Concurrent calls run in order. Each throws `ProgramError` with the reader's message if it fails. */
export class TableReader implements AsyncDisposable {
  private idle: Promise<unknown> = Promise.resolve();

  private constructor(readonly name: ReaderName, private readonly program: RunningProgram) {}

  static async start(
    name: ReaderName,
    { directory, env, ...rest }: ReaderSettings,
  ): Promise<TableReader> {
    const python = `${CACHE}/${name === "DuckDB" ? "duckdb" : "table-readers"}/bin/python`;
    const settings = JSON.stringify({ ...rest, sparkJars: `${CACHE}/iceberg-spark` });
    const program = new RunningProgram(name, [python, SCRIPT, name, settings], {
      stdin: "piped",
      cwd: directory,
      env: { ...env, TZ: "UTC", SPARK_LOCAL_IP: "127.0.0.1", PYSPARK_PYTHON: python },
    });
    return new TableReader(name, await program.ready(/the reader is ready/, RESPONSE_TIMEOUT_MS));
  }

  /** DuckDB and Spark only. The catalog's name is `lake`. */
  sql<T = TableRow>(sql: string): Promise<T[]> {
    return this.request({ sql });
  }

  /** Returns all rows, in any order. */
  select(source: Source, columns: readonly string[]): Promise<TableRow[]> {
    return this.request({ source, columns });
  }

  /** Runs one query per filter, and returns the sorted `id` column of each result. */
  filter(source: Source, filters: readonly Filter[]): Promise<number[][]> {
    return this.request({ source, filters });
  }

  /** PyIceberg only. The schema is in Iceberg's JSON format. */
  async createTable(table: string, schema: unknown): Promise<void> {
    await this.request({ table, schema });
  }

  private request<T>(request: object): Promise<T> {
    const response = this.idle.then(() => this.exchange<T>(request));
    this.idle = Promise.allSettled([response]);
    return response;
  }

  private async exchange<T>(request: object): Promise<T> {
    const { program } = this;
    await program.write(`${JSON.stringify(request)}\n`);
    const line = await program.killOnFailure(program.waitForLine(RESPONSE, RESPONSE_TIMEOUT_MS));
    const { result, error } = parsePlainJson(line.replace(RESPONSE, ""), revive);
    if (error === undefined) return result;
    throw new ProgramError(`${this.name}: ${error.slice(0, QUOTED_CHARS)}`);
  }

  /** Spark's JVM exits with its parent. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.program.kill();
  }
}
