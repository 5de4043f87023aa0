/** One random history. The seed determines its steps, but not how they interleave with the tasks. */
import { PostgresError } from "../../../../connect/connectors/postgres/connection.ts";
import { sleep, systemClock } from "../../../../lib/async/clock.ts";
import { until } from "../../../../lib/testing/wait.ts";
import type { ConnectorStatus } from "../../../../services/connect/core/statuses.ts";
import { PRELUDE } from "./column_types.ts";
import { type Format, readGuide, type Side } from "./guide.ts";
import { type Incidents, readIncidents } from "./incidents.ts";
import { ACTIONS, DISRUPTIVE, type Migration, ROUTINE } from "./migrations.ts";
import { Pipeline, type Servers, SIDES } from "./pipeline.ts";
import { Schema } from "./schema.ts";
import { BARRIER_SQL, settle } from "./settle.ts";
import { acceptAllSchemas, setUpAttended, setUpUnattended } from "./setups.ts";

const STEPS = 24;
const INTERRUPTION_RATE = 0.15;
const STEP_DELAY_MS_MAX = 120;
/** Each kill doubles the task's restart backoff. */
const KILLS_MAX = 2;

interface Variant {
  /** Whether it follows the guide's main path, which limits stops, alarms and operator actions. */
  readonly isUnattended: boolean;
  readonly format: Format;
}

/** Consecutive seeds take turns. */
const VARIANTS: readonly Variant[] = [
  { isUnattended: false, format: "json" },
  { isUnattended: false, format: "avro" },
  { isUnattended: true, format: "json" },
  { isUnattended: true, format: "avro" },
];

export interface Outcome extends Variant {
  readonly migrations: number;
  readonly stops: number;
  readonly alarms: number;
  /** The code of each problem whose remedy was applied. */
  readonly actions: readonly string[];
}

/** Random statements may violate a constraint, overflow a type, or deadlock with a snapshot. */
function isRejection(error: unknown): boolean {
  if (error instanceof PostgresError) return /^2[23]/.test(error.code);
  return /deadlock detected|pending trigger events/.test(String(error));
}

class History {
  private readonly paused = new Set<Side>();
  private kills = 0;
  private migrations = 0;

  constructor(
    private readonly pipeline: Pipeline,
    private readonly schema: Schema,
    private readonly variant: Variant,
  ) {}

  /** If the steps race with the initial snapshot, it may include all of their changes. */
  async run(racesWithSnapshot: boolean): Promise<Outcome> {
    const { pipeline, schema, variant } = this;
    await this.start();
    if (!racesWithSnapshot) await this.settle();
    const migrationRate = schema.pick([0, 0.1, 0.2, 0.3, 0.4, 0.4]);
    // A disruptive migration would excuse the alarms of its table's routine ones.
    const isRoutine = variant.isUnattended && schema.chance(0.5);
    const migrations = Object.values(isRoutine ? ROUTINE : { ...ROUTINE, ...DISRUPTIVE });
    // Many migrations need no repair, so the few seeds of a quick run could otherwise have none.
    const needingRepair = variant.isUnattended ? [ROUTINE.addTable] : Object.values(DISRUPTIVE);
    for (let step = 0; step < STEPS; step++) {
      if (step === STEPS / 2 && migrationRate > 0) await this.migrate(needingRepair);
      if (schema.chance(migrationRate)) await this.migrate(migrations);
      else if (schema.chance(INTERRUPTION_RATE)) await this.interrupt(schema.pick(SIDES));
      else if (schema.chance(0.03)) await this.settle();
      else if (schema.chance(0.15)) await this.attempt(schema.replaceParent());
      else await this.attempt(`${schema.write()}; ${schema.write()}`);
      if (schema.chance(0.5)) await sleep(systemClock, schema.below(STEP_DELAY_MS_MAX));
    }
    const { stops, alarms } = await this.settle();
    const counts = { migrations: this.migrations, stops: stops.length, alarms: alarms.length };
    return { ...variant, ...counts, actions: pipeline.remedied };
  }

  private async start(): Promise<void> {
    const { pipeline, schema, variant: { isUnattended, format } } = this;
    const guide = readGuide(pipeline.databaseNames, pipeline.servers.postgres.port, format);
    const tables = Array.from({ length: 2 + schema.below(2) }, () => schema.addTable());
    const ddl = [PRELUDE, BARRIER_SQL, ...tables].join(";\n  ");
    if (!isUnattended && ddl.includes("GENERATED")) pipeline.allowance.allowEverything();
    const configs = isUnattended
      ? await setUpUnattended(pipeline, guide, ddl)
      : await setUpAttended(pipeline, guide, ddl, schema);
    for (const table of schema.tables) await pipeline.execute("source", schema.insert(table, 5));
    await this.prepareRegistry(schema.tableNames);
    // On busy cores, the source would otherwise check its tables only every 45 seconds.
    const checks = { "status.update.interval.ms": "1000" };
    await pipeline.call("source", "PUT", "config", { ...configs.source, ...checks });
    // The sink would otherwise take five seconds to find a new topic.
    const refresh = { "consumer.override.metadata.max.age.ms": "1000" };
    await pipeline.call("sink", "PUT", "config", { ...configs.sink, ...refresh });
    for (const side of SIDES) {
      const status = () => pipeline.call<ConnectorStatus>(side, "GET", "status");
      await until(async () => (await status()).tasks[0].state !== "UNASSIGNED");
    }
  }

  private async prepareRegistry(tables: readonly string[]): Promise<void> {
    if (!this.variant.isUnattended || this.variant.format !== "avro") return;
    for (const table of tables) await acceptAllSchemas(this.pipeline, table);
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

  private async migrate(choices: readonly Migration[]): Promise<void> {
    const { schema } = this;
    const before = structuredClone(schema.tables);
    const table = schema.pick(schema.tables);
    const earlier = schema.chance(0.2) ? [schema.write(table)] : [];
    const migration = schema.pick(choices);
    const sql = migration(schema, table, schema.pick(table.columns));
    if (sql === null) return await this.migrate(choices);
    const later = schema.chance(0.3) ? [schema.write(table)] : [];
    await this.prepareRegistry(schema.tableNames.slice(before.length));
    const [first, ...rest] = Array.isArray(sql) ? sql : [[...earlier, sql, ...later].join("; ")];
    if (!await this.attempt(first)) {
      schema.tables = before;
      return;
    }
    for (const statement of rest) await this.attempt(statement);
    this.migrations++;
    this.extendAllowance(migration, table.name);
  }

  private extendAllowance(migration: Migration, table: string): void {
    const { allowance } = this.pipeline;
    if (!this.variant.isUnattended) return allowance.allowEverything();
    if (Object.values(DISRUPTIVE).includes(migration)) allowance.allowAlarms(table);
    const code = ACTIONS.get(migration)?.code;
    if (code !== undefined) allowance.allowOneAction(table, code);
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

  private async settle(): Promise<Incidents> {
    for (const side of this.paused) await this.togglePause(side);
    await settle(this.pipeline, this.schema.tableNames);
    const incidents = await readIncidents(this.pipeline);
    this.pipeline.allowance.check(incidents);
    return incidents;
  }
}

export async function runHistory(servers: Servers, seed: number): Promise<Outcome> {
  await using pipeline = await Pipeline.create(servers, seed);
  try {
    const history = new History(pipeline, new Schema(seed), VARIANTS[seed % VARIANTS.length]);
    return await history.run(seed % 3 === 0);
  } catch (cause) {
    const steps = [...pipeline.transcript, `last trace: ${pipeline.lastTrace}`].join("\n");
    throw new Error(`CDC_SEED=${seed} CDC_RUNS=1: ${cause}\n${steps}`, { cause });
  }
}
