/**
 * Named loggers for the areas of a program. Each one inherits the root level unless it is
 * overridden, and adds its name to every line.
 */
import {
  type AreaLog,
  type LogFields,
  type LogLevel,
  type LogOutput,
  logsAt,
  type RootLog,
} from "./log_output.ts";

/** The fallback for a root logger without areas. Lines below the root level are still dropped. */
class FilteredLog implements AreaLog {
  constructor(private readonly root: RootLog, public level: LogLevel) {}

  private log(level: "debug" | "info" | "warn" | "error", message: string, fields?: LogFields) {
    if (logsAt(this.level, level)) this.root[level](message, fields);
  }

  debug = (message: string, fields?: LogFields) => this.log("debug", message, fields);
  info = (message: string, fields?: LogFields) => this.log("info", message, fields);
  warn = (message: string, fields?: LogFields) => this.log("warn", message, fields);
  error = (message: string, fields?: LogFields) => this.log("error", message, fields);
}

export class LogAreas<Name extends string> {
  private readonly areas: ReadonlyMap<string, AreaLog>;
  /** The areas whose level is overridden. */
  private readonly overridden = new Set<string>();

  constructor(private readonly root: RootLog, readonly names: readonly Name[]) {
    this.areas = new Map(
      names.map((name) => [name, root.area?.(name) ?? new FilteredLog(root, root.level)] as const),
    );
  }

  get droppedLines(): number {
    return this.root.droppedLines?.() ?? 0;
  }

  of(name: Name): LogOutput {
    return this.areas.get(name)!;
  }

  /** Returns the level of an area, or the root level for null. */
  levelOf(name: Name | null): LogLevel {
    return name === null ? this.root.level : this.areas.get(name)!.level;
  }

  /** Overrides the level of an area, or sets the root level for null. */
  setLevel(name: Name | null, level: LogLevel): void {
    if (name === null) {
      this.root.level = level;
      for (const [each, area] of this.areas) if (!this.overridden.has(each)) area.level = level;
    } else {
      this.overridden.add(name);
      this.areas.get(name)!.level = level;
    }
  }

  /** Makes an area inherit the root level again. */
  resetLevel(name: Name): void {
    this.overridden.delete(name);
    this.areas.get(name)!.level = this.root.level;
  }
}
