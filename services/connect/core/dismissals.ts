/** Dismisses problems. Their IDs are stored with the connector, and its tasks remove them as they restart. */
import { listProblems, type TaskProblem } from "../../../connect/data/task_problem.ts";
import { activeTasks, withRestart } from "../../../connect/store/connector.ts";
import { requireOwner, requirePermission } from "./authorization.ts";
import { changeConnector, type ConnectContext, findConnector } from "./context.ts";
import { conflict } from "./errors.ts";
import { readStatuses } from "./statuses.ts";

/** The oldest IDs are dropped first. A task needs each only once. */
const DISMISSED_MAX = 1_000;

/** Returns the dismissed problems. Without tables, it selects those that are not about one table. */
export async function dismissProblems(
  context: ConnectContext,
  name: string,
  tables: readonly string[],
): Promise<TaskProblem[]> {
  requirePermission(context, "AlterConfigs", name);
  const connector = await findConnector(context, name);
  requireOwner(context, connector);
  const all = await readStatuses(context, [connector]);
  const reported = connector.tasks.flatMap(({ partition }, task) =>
    all.get(partition)?.statuses.problems(connector, task) ?? []
  );
  const problems = (tables.length === 0 ? [null] : [...new Set(tables)]).flatMap((table) => {
    const found = reported.filter((each) => each.table === table && each.id !== undefined);
    if (found.length > 0) return found;
    const subject = table === null ? "without a table" : `for table ${table}`;
    throw conflict(
      `Connector ${name} reports no dismissible problem ${subject}. See the remedies in its status.`,
    );
  });
  const codes = problems.map(({ code }) => code);
  const event = { operation: "dismiss", connector: name, tables, codes };
  await changeConnector(context, event, (current) => {
    if (current?.id !== connector.id) throw conflict(`Connector ${name} was deleted.`);
    requireOwner(context, current);
    const dismissed = [...current.dismissed ?? [], ...problems.map(({ id }) => id!)]
      .slice(-DISMISSED_MAX);
    return withRestart({ ...current, dismissed }, [...activeTasks(current).keys()]);
  });
  return listProblems({ problems });
}
