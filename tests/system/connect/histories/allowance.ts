/** The stops, alarms and operator actions that the manual allows after a history's migrations so far. */
import type { TaskProblem } from "../../../../connect/data/task_problem.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import type { Incidents } from "./incidents.ts";

export class Allowance {
  /** Without a cause, a problem is a false alarm, and its remedy could hide a lost change. */
  private readonly alarmedTables = new Set<string | null>();
  private readonly actions: Pick<TaskProblem, "table" | "code">[] = [];
  private isUnlimited = false;

  allowEverything(): void {
    this.isUnlimited = true;
  }

  allowAlarms(table: string): void {
    this.alarmedTables.add(`public.${table}`);
  }

  allowOneAction(table: string, code: string): void {
    this.actions.push({ table: `public.${table}`, code });
  }

  /** Returns false if the problem must end without an operator. */
  takeAction({ table, code }: TaskProblem): boolean {
    if (this.isUnlimited) return true;
    const index = this.actions.findIndex((each) => each.table === table && each.code === code);
    if (index >= 0) this.actions.splice(index, 1);
    return index >= 0;
  }

  check({ stops, alarms }: Incidents): void {
    if (this.isUnlimited) return;
    assertEquals(stops, [], "needless stops");
    assertEquals(alarms.filter(({ table }) => !this.alarmedTables.has(table)), [], "false alarms");
  }
}
