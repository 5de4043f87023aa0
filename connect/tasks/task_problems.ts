/** The current problems of a task: those that its connector reports, and the tables whose changes it has skipped. */
import { shellWord } from "../../lib/text/printable.ts";
import { restartCommand } from "../data/restore.ts";
import { snapshotCommand, type StoredProblem, type TaskProblem } from "../data/task_problem.ts";
import type { Value } from "../data/value.ts";
import { type ChangeOrigin, changeOrigin, replacesTable } from "./change_events.ts";

const SKIPPED = "records_skipped";

/** A status record has at most this many characters of reported problems, and as many of skipped tables. */
const CHARACTERS_MAX = 128 * 1024;

const keyOf = ({ table, cause }: TaskProblem): string => table ?? cause;

function bounded(problems: readonly TaskProblem[]): readonly TaskProblem[] {
  let characters = 0;
  const listed = problems.filter((each) =>
    (characters += JSON.stringify(each).length) <= CHARACTERS_MAX
  );
  if (listed.length === problems.length) return problems;
  const cause = `${problems.length - listed.length} more problems are omitted.`;
  const remedy = "Fix the listed problems to see the others.";
  return [...listed, { code: "problems_omitted", table: null, cause, remedy }];
}

export class TaskProblems {
  private reported: readonly TaskProblem[];
  private skips = new Map<string, StoredProblem>();
  /** The tables of which this run has skipped a change. */
  private readonly skippedNow = new Set<string>();
  private published: string;
  private isPublishDue = false;

  constructor(
    private readonly type: "source" | "sink",
    private readonly connector: string,
    earlier: readonly StoredProblem[],
    private readonly onChange: (problems: readonly StoredProblem[]) => void,
  ) {
    this.published = JSON.stringify(earlier);
    this.reported = earlier.filter(({ code }) => code !== SKIPPED);
    this.restoreSkipped(earlier.filter(({ code }) => code === SKIPPED));
  }

  get hasSkipped(): boolean {
    return this.skips.size > 0;
  }

  get skipped(): StoredProblem[] {
    return [...this.skips.values()];
  }

  report(problems: readonly TaskProblem[]): void {
    this.reported = bounded(problems);
    this.publishSoon();
  }

  restoreSkipped(problems: readonly StoredProblem[]): void {
    this.skips = new Map(problems.map((each) => [keyOf(each), each]));
    this.publishSoon();
  }

  /** Returns false if too many tables are affected to track another one. The change must then not be skipped. */
  addSkipped({ table, position }: ChangeOrigin, topic: string, fix: string): boolean {
    const cause = `The task skipped change events of topic ${topic} as bad records, so the copy ` +
      "differs from the source.";
    const key = table ?? cause;
    const known = this.skips.get(key);
    if (known === undefined && JSON.stringify(this.skipped).length > CHARACTERS_MAX) return false;
    this.skippedNow.add(key);
    this.skips.set(key, {
      ...{ code: SKIPPED, table, cause, remedy: `${fix} ${this.recovery(table)}` },
      position: Math.max(position ?? 0, known?.position ?? 0),
    });
    this.publishSoon();
    return true;
  }

  /** Returns the remedy for a failure that `fix` removes. */
  withRestart(fix: string): string {
    return `${fix} Then run ${restartCommand(this.connector)}.`;
  }

  /** A request restarts the source, so a skip in this run may be a row of the snapshot itself. */
  onSnapshotCompleted(tables: readonly string[]): void {
    for (const table of tables) if (!this.skippedNow.has(table)) this.skips.delete(table);
    this.publishSoon();
  }

  /** A later snapshot repairs a sink's table. If one of its rows is skipped too, the problem returns. */
  onSinkValue(value: Value): void {
    if (!replacesTable(value)) return;
    const { table, position = 0 } = changeOrigin(value) ?? { table: null };
    if (table === null || !(position > (this.skips.get(table)?.position ?? Infinity))) return;
    this.skips.delete(table);
    this.publishSoon();
  }

  private recovery(table: string | null): string {
    if (this.type === "source") return `Then run ${snapshotCommand(this.connector, [table!])}.`;
    const name = shellWord(this.connector);
    return `Then run ${snapshotCommand("SOURCE", [table ?? "TABLE"])} with the name of the ` +
      "source connector. If this problem remains after the copy is repaired, dismiss it with " +
      `\`takhin connector stop ${name} --wait && takhin connector resume ${name}\`.`;
  }

  /** The changes of one batch are published together. */
  private publishSoon(): void {
    if (this.isPublishDue) return;
    this.isPublishDue = true;
    queueMicrotask(() => {
      this.isPublishDue = false;
      const problems = [...this.reported, ...this.skipped];
      const text = JSON.stringify(problems);
      if (text !== this.published) this.onChange(problems);
      this.published = text;
    });
  }
}
