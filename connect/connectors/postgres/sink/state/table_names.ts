/** Stops the task if different names lead to one table, because their rows would overwrite each other. */
import type { Change } from "../changes.ts";
import { problemError, snapshotAdvice } from "../problems.ts";
import type { SinkSession } from "../session.ts";
import { NAME_BYTES_MAX, tableSql } from "../table.ts";
import { withLock } from "../transaction.ts";

/** A shorter name can equal a truncated one, because truncation drops a whole character. */
const LONG_NAME_BYTES = NAME_BYTES_MAX - 3;

const isLong = (part: string): boolean => new TextEncoder().encode(part).length >= LONG_NAME_BYTES;

export class TableNames {
  /** The full name of each target table. */
  private readonly owners = new Map<string, string>();
  private readonly checked = new Set<string>();

  constructor(private readonly session: SinkSession) {}

  isChecked(change: Change): boolean {
    return this.checked.has(this.fullName(change));
  }

  /** Throws `TaskProblemError`. */
  async check(change: Change): Promise<void> {
    const { database, settings, state } = this.session;
    const target = tableSql(change.tableName, settings);
    const fullName = this.fullName(change);
    const mayBeTruncated = change.tableName.split(".").some(isLong);
    const name = `owner ${settings.tableFormat}`;
    let owner = state.get(target, name) ?? this.owners.get(target) ?? fullName;
    // Other producers may rely on folding to merge topics, but two source tables have unrelated keys.
    if (!mayBeTruncated && !change.isCaptured) owner = fullName;
    if ((mayBeTruncated || owner !== fullName) && await state.create()) {
      await withLock(database, target, async () => {
        await state.load();
        owner = state.get(target, name) ?? owner;
        await state.set({ target, name, value: owner });
      });
    }
    if (owner !== fullName) {
      throw problemError(change.record, {
        code: "table_name_collision",
        cause: `${owner} and ${fullName} are both written to ${target}, because names are ` +
          (mayBeTruncated ? `truncated to ${NAME_BYTES_MAX} bytes` : "folded"),
        remedy: `Give them distinct names with ${settings.keyNames.tableFormat} or the ` +
          `RegexRouter transform, and run ${snapshotAdvice(change.record)} for each table whose ` +
          `name changes. Otherwise, if ${owner} is no longer used, run ` +
          `\`${state.deleteStatement(target, name)}\`, and restart the task`,
      });
    }
    this.owners.set(target, fullName);
    this.checked.add(fullName);
  }

  private fullName({ record, tableName }: Change): string {
    return this.session.settings.tableFormat === "${topic}" ? record.topic : tableName;
  }
}
