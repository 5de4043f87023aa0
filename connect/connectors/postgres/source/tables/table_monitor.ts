/** Checks the tables and the publication periodically, and reports the task's problems. */
import type { Timer } from "../../../../../lib/async/clock.ts";
import { RetriableError } from "../../../../data/errors.ts";
import {
  describeProblem,
  snapshotCommand,
  type TaskProblem,
} from "../../../../data/task_problem.ts";
import { PostgresError, quoteIdentifier } from "../../connection.ts";
import { deferrableKeyProblem, generatedColumnProblems } from "../column_checks.ts";
import { isCaptured, isInSnapshot, qualifiedName } from "../config/source_config.ts";
import {
  columnRuleWarnings,
  filterWarnings,
  IN_OTHER_TOPIC,
  NOT_PUBLISHED,
  publicationWarnings,
} from "../coverage.ts";
import {
  type CatalogTable,
  describeTables,
  type ListedTable,
  listTables,
} from "../database/catalog.ts";
import {
  findPublication,
  findPublishable,
  findPublishedParts,
  publishTable,
} from "../database/publication.ts";
import { TableTree } from "../database/table_tree.ts";
import type { Session } from "../session.ts";
import { Repairs } from "./repairs.ts";
import { COLUMN_OMITTED, readCatalog } from "./table_ledger.ts";

const INTERVAL_MS = 5_000;
const INTERVAL_MS_MAX = 45_000;
/** A shorter `status.update.interval.ms` also makes the checks more frequent. */
const STATUS_UPDATES_PER_INTERVAL_MAX = 5;
/** The stream waits during a check, so the interval grows to this multiple of a check's duration. */
const INTERVAL_PER_DURATION = 20;
const LOCK_TIMEOUT_MS = 200;
/** A table is locked, or was dropped or published during a query. XX000 is "could not open relation". */
const CONCURRENT_DDL = ["55P03", "40P01", "42P01", "42710", "23505", "XX000"];

function isConcurrentDdl(error: unknown): error is Error {
  const cause = error instanceof RetriableError ? error.cause : error;
  return cause instanceof PostgresError && CONCURRENT_DDL.includes(cause.code);
}

export class TableMonitor implements Disposable {
  isDue = true;
  onDue: (() => void) | null = null;
  readonly repairs: Repairs;
  private publishable: readonly string[] = [];
  private timer: Timer | null = null;
  private coverage: readonly TaskProblem[] = [];
  private unreadable: ReadonlyMap<string, CatalogTable> = new Map();
  private reported: readonly TaskProblem[] | null = null;

  constructor(private readonly session: Session) {
    this.repairs = new Repairs(session);
  }

  async publish(): Promise<void> {
    const { catalog, config, server } = this.session;
    if (config["publication.autocreate.mode"] !== "filtered") return;
    let tables: readonly ListedTable[] = [];
    await this.unlessLocked(async () => {
      const publication = await findPublication(catalog, config);
      if (publication === null) return;
      const all = await listTables(catalog);
      const found = await findPublishable(catalog, config, server, publication, all);
      // A partition that is published before its parent would get its own topic.
      const tree = new TableTree(all);
      tables = found.filter((table) =>
        !tree.partitionAncestors(table).some((each) => found.includes(each))
      );
    });
    // Each has its own transaction, because a vacuum can lock one of them for hours.
    for (const table of tables) await this.unlessLocked(() => publishTable(catalog, config, table));
  }

  async check(): Promise<void> {
    const { session, session: { catalog, config, context: { clock } } } = this;
    const startMs = clock.monotonic();
    this.timer?.cancel();
    await this.publish();
    await session.ledger.update(await readCatalog(session, catalog));
    await this.unlessLocked(() => this.checkCoverage());
    await this.repairs.update(this.publishable, (table) => !this.unreadable.has(table));
    this.report();
    const intervalMs = Math.min(
      config["status.update.interval.ms"] * STATUS_UPDATES_PER_INTERVAL_MAX,
      INTERVAL_MS_MAX,
      Math.max(INTERVAL_MS, (clock.monotonic() - startMs) * INTERVAL_PER_DURATION),
    );
    this.isDue = false;
    this.timer = clock.schedule(intervalMs, () => {
      this.isDue = true;
      this.onDue?.();
    });
  }

  private report(): void {
    const { context, ledger } = this.session;
    // A snapshot helps only once the table is published, so that problem's remedy includes it.
    const unpublished = new Set(
      this.coverage.filter(({ code }) => code === NOT_PUBLISHED).map(({ table }) => table),
    );
    const gaps = ledger.problems().filter(({ code, table }) =>
      !unpublished.has(table) && (code === COLUMN_OMITTED || this.repairs.needsOperator(table!))
    );
    const coverage = this.coverage.filter(({ code, table }) =>
      code !== NOT_PUBLISHED || !this.publishable.includes(table!) ||
      this.repairs.needsOperator(table!)
    );
    const problems = [...gaps, ...coverage].map((problem) => this.withGrant(problem));
    if (JSON.stringify(problems) === JSON.stringify(this.reported)) return;
    const logged = new Set(this.reported?.map(describeProblem));
    for (const message of problems.map(describeProblem)) {
      if (!logged.has(message)) context.logger.warn(message);
    }
    this.reported = problems;
    context.reportProblems(problems);
  }

  [Symbol.dispose](): void {
    this.timer?.cancel();
  }

  /** One table's migration must not block the stream of all others. The next check repeats the work. */
  private async unlessLocked(work: () => Promise<void>): Promise<void> {
    const { catalog, context } = this.session;
    await catalog.query(`BEGIN; SET LOCAL lock_timeout = ${LOCK_TIMEOUT_MS}`);
    try {
      await work();
    } catch (error) {
      if (!isConcurrentDdl(error)) throw error;
      context.logger.debug("postponed the check of the publication", { error: error.message });
    }
    await catalog.query("COMMIT");
  }

  private async checkCoverage(): Promise<void> {
    const { catalog, config, context, server } = this.session;
    const tables = await listTables(catalog);
    const publication = await findPublication(catalog, config);
    const captured = await describeTables(
      catalog,
      tables.filter((table) => isCaptured(config, table)),
    );
    // The publication counts as it is, and not as the task would set it up.
    const actual = {
      ...config,
      "publication.autocreate.mode": "disabled",
      "replica.identity.autoset.values": [],
    } as const;
    const findings = [
      ...await publicationWarnings(catalog, actual, server, publication, tables),
      ...filterWarnings(config, tables),
      ...columnRuleWarnings(config, captured),
    ];
    this.publishable = (await findPublishable(catalog, config, server, publication, tables)).map(
      qualifiedName,
    );
    const withSnapshot = (problem: TaskProblem): TaskProblem => {
      const command = snapshotCommand(context.connectorName, [problem.table!]);
      return { ...problem, remedy: `${problem.remedy.replace(/\.$/, "")}. Then run ${command}.` };
    };
    const inSnapshot = new Set(
      captured.filter((table) => isInSnapshot(config, table)).map(qualifiedName),
    );
    const parts = await findPublishedParts(catalog, config, server);
    const streamed = new Set(publication?.publishedTables);
    this.coverage = [
      ...findings.map(({ problem }) =>
        problem.code === NOT_PUBLISHED && !config["follow.migrations"]
          ? withSnapshot(problem)
          : problem
      )
        .filter(({ code, table }) => code !== IN_OTHER_TOPIC || inSnapshot.has(table!)),
      ...captured.flatMap((table) => deferrableKeyProblem(config, table) ?? []).map(withSnapshot),
      ...captured.filter(({ oid }) => streamed.has(oid))
        .flatMap((table) => generatedColumnProblems(this.session, table, parts.get(table.oid))),
    ];
    this.unreadable = new Map(
      captured.filter(({ isReadable, hidesRows }) => !isReadable || hidesRows).map((
        table,
      ) => [qualifiedName(table), table]),
    );
  }

  /** A new or replaced table often lacks the privileges that its snapshot needs. */
  private withGrant(problem: TaskProblem): TaskProblem {
    const { config, context } = this.session;
    const table = this.unreadable.get(problem.table ?? "");
    if (
      table === undefined || table.isReadable ||
      !problem.remedy.includes(snapshotCommand(context.connectorName, [problem.table!]))
    ) {
      return problem;
    }
    const role = quoteIdentifier(config["database.user"]);
    const grant = `GRANT USAGE ON SCHEMA ${quoteIdentifier(table.schema)} TO ${role}; ` +
      `GRANT SELECT ON ${quoteIdentifier(table.schema, table.name)} TO ${role}`;
    return { ...problem, remedy: `Run \`${grant}\`. ${problem.remedy}` };
  }
}
