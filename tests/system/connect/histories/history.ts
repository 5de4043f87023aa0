/** One random history. The seed determines its steps, but not how they interleave with the tasks. */
import { PostgresError } from "../../../../connect/connectors/postgres/connection.ts";
import { sleep, systemClock } from "../../../../lib/async/clock.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import { until } from "../../../../lib/testing/wait.ts";
import type { ConnectorStatus } from "../../../../services/connect/core/statuses.ts";
import { PRELUDE } from "./column_types.ts";
import { type Format, readGuide, type Side } from "./guide.ts";
import { MIGRATIONS } from "./migrations.ts";
import { Pipeline, type Servers, SIDES } from "./pipeline.ts";
import { Schema } from "./schema.ts";
import { BARRIER_SQL, settle } from "./settle.ts";

const STEPS = 24;
const INTERRUPTION_RATE = 0.15;
const STEP_DELAY_MS_MAX = 120;
/** Each kill doubles the task's restart backoff. */
const KILLS_MAX = 2;

/** Random statements may violate a constraint, overflow a type, or deadlock with a snapshot. */
function isRejection(error: unknown): boolean {
  if (error instanceof PostgresError) return /^2[23]/.test(error.code);
  return /deadlock detected|pending trigger events/.test(String(error));
}

class History {
  private readonly paused = new Set<Side>();
  private kills = 0;
  /** Without a cause, a problem is a false alarm, and its remedy could hide a lost change. */
  private mayHaveProblems = false;

  constructor(private readonly pipeline: Pipeline, private readonly schema: Schema) {}

  private get tableNames(): string[] {
    return this.schema.tables.map(({ name }) => name);
  }

  async run(format: Format): Promise<void> {
    const { schema } = this;
    await this.start(format);
    if (schema.chance(0.7)) await this.settle();
    const migrationRate = schema.pick([0, 0.1, 0.2, 0.2, 0.3, 0.3]);
    for (let step = 0; step < STEPS; step++) {
      if (schema.chance(migrationRate)) await this.migrate();
      else if (schema.chance(INTERRUPTION_RATE)) await this.interrupt(schema.pick(SIDES));
      else if (schema.chance(0.03)) await this.settle();
      else if (schema.chance(0.15)) await this.attempt(schema.replaceParent());
      else await this.attempt(`${schema.write()}; ${schema.write()}`);
      if (schema.chance(0.5)) await sleep(systemClock, schema.below(STEP_DELAY_MS_MAX));
    }
    await this.settle();
  }

  private async start(format: Format): Promise<void> {
    const { pipeline, schema } = this;
    const guide = readGuide(pipeline.databaseNames, pipeline.servers.postgres.port, format);
    const tables = Array.from({ length: 2 + schema.below(2) }, () => schema.addTable());
    const ddl = [PRELUDE, BARRIER_SQL, ...tables].join(";\n  ");
    this.mayHaveProblems = ddl.includes("GENERATED");
    await pipeline.execute("source", ddl);
    if (schema.chance(0.5)) await pipeline.execute("sink", `SET ROLE takhin; ${ddl}; RESET ROLE`);
    for (const table of schema.tables) await pipeline.execute("source", schema.insert(table, 5));
    // The introductory guide lists its tables, so its publication omits added and swapped ones.
    const listed = guide.publishSql
      .replace("FOR TABLES IN SCHEMA public", `FOR TABLE barrier, ${this.tableNames}`);
    await pipeline.execute("source", schema.pick([guide.publishSql, listed]));
    // On busy cores, the source would otherwise check its tables only every 45 seconds.
    const checks = { "status.update.interval.ms": "1000" };
    await pipeline.call("source", "PUT", "config", { ...guide.source, ...checks });
    // The sink would otherwise take five seconds to find a new topic.
    const refresh = { "consumer.override.metadata.max.age.ms": "1000" };
    await pipeline.call("sink", "PUT", "config", { ...guide.sink, ...refresh });
    for (const side of SIDES) {
      const status = () => pipeline.call<ConnectorStatus>(side, "GET", "status");
      await until(async () => (await status()).tasks[0].state !== "UNASSIGNED");
    }
  }

  /** Returns false if the source database rejects the transaction. */
  private async attempt(sql: string): Promise<boolean> {
    try {
      await this.pipeline.execute("source", sql);
      return true;
    } catch (error) {
      if (!isRejection(error)) throw error;
      this.pipeline.transcript.pop();
      return false;
    }
  }

  private async migrate(): Promise<void> {
    const { schema } = this;
    const before = structuredClone(schema.tables);
    const table = schema.pick(schema.tables);
    const earlier = schema.chance(0.2) ? [schema.write(table)] : [];
    const sql = schema.pick(Object.values(MIGRATIONS))(schema, table, schema.pick(table.columns));
    if (sql === null) return await this.migrate();
    const later = schema.chance(0.3) ? [schema.write(table)] : [];
    if (await this.attempt([...earlier, sql, ...later].join("; "))) this.mayHaveProblems = true;
    else schema.tables = before;
  }

  private async interrupt(side: Side): Promise<void> {
    if (this.schema.chance(0.5) && this.kills++ < KILLS_MAX) this.pipeline.kill(side);
    else await this.togglePause(side);
  }

  private async togglePause(side: Side): Promise<void> {
    const wasPaused = this.paused.delete(side);
    if (!wasPaused) this.paused.add(side);
    await this.pipeline.call(side, "PUT", wasPaused ? "resume" : "pause");
  }

  private async settle(): Promise<void> {
    for (const side of this.paused) await this.togglePause(side);
    await settle(this.pipeline, this.tableNames);
    if (!this.mayHaveProblems) assertEquals(this.pipeline.remedied, [], "false problems");
  }
}

/** Returns the codes of the problems that it remedied. Odd seeds use Avro, and even ones JSON. */
export async function runHistory(servers: Servers, seed: number): Promise<string[]> {
  await using pipeline = await Pipeline.create(servers, seed);
  try {
    await new History(pipeline, new Schema(seed)).run(seed % 2 === 1 ? "avro" : "json");
    return pipeline.remedied;
  } catch (cause) {
    const steps = [...pipeline.transcript, `last trace: ${pipeline.lastTrace}`].join("\n");
    throw new Error(`CDC_SEED=${seed} CDC_RUNS=1: ${cause}\n${steps}`, { cause });
  }
}
