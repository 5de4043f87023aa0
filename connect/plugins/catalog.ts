/** Lists the plugins, and finds one by class name or alias without loading any. */
import { FILE_ENTRIES } from "../connectors/file/entries.ts";
import { HTTP_ENTRIES } from "../connectors/http/entries.ts";
import { POSTGRES_SINK_ENTRIES } from "../connectors/postgres/sink/entries.ts";
import { POSTGRES_SOURCE_ENTRIES } from "../connectors/postgres/source/entries.ts";
import { S3_ENTRIES } from "../connectors/s3/entries.ts";
import { CONVERTER_ENTRIES } from "../converters/entries.ts";
import { TRANSFORM_ENTRIES } from "../transforms/entries.ts";
import type { Plugin, PluginEntry } from "./plugin.ts";

export const BUILT_IN_PLUGINS: readonly PluginEntry[] = [
  ...CONVERTER_ENTRIES,
  ...FILE_ENTRIES,
  ...HTTP_ENTRIES,
  ...POSTGRES_SINK_ENTRIES,
  ...POSTGRES_SOURCE_ENTRIES,
  ...S3_ENTRIES,
  ...TRANSFORM_ENTRIES,
];

export type PluginKind = "connector" | "converter" | "transformation" | "predicate";

export type PluginOf<K extends PluginKind> = Extract<
  Plugin,
  { readonly type: K extends "connector" ? "source" | "sink" : K }
>;

export interface CatalogEntry<K extends PluginKind> extends PluginEntry {
  readonly type: PluginOf<K>["type"];
  load(): Promise<PluginOf<K>>;
}

/** The suffix that an alias may omit, which is the name of the plugin's Java interface. */
const SUFFIXES: Readonly<Record<PluginKind, string>> = {
  connector: "Connector",
  converter: "Converter",
  transformation: "Transformation",
  predicate: "Predicate",
};

/** The name matches no plugin of the kind, or several. */
export class PluginNotFoundError extends Error {
  override name = "PluginNotFoundError";
}

export function kindOf({ type }: Pick<PluginEntry, "type">): PluginKind {
  return type === "source" || type === "sink" ? "connector" : type;
}

/** The simple name of the class, with and without its suffix. */
function aliasesOf(className: string, kind: PluginKind): string[] {
  const simpleName = className.replace(/^.*[.$]/, "");
  const suffixStart = simpleName.lastIndexOf(SUFFIXES[kind]);
  return suffixStart > 0 ? [simpleName, simpleName.slice(0, suffixStart)] : [simpleName];
}

export class Catalog {
  /** Sorted by class name. If two entries have the same class name, the first one applies. */
  readonly entries: readonly PluginEntry[];

  /** `unavailable` has the reason for each class that is disabled or installed incorrectly. */
  constructor(
    entries: readonly PluginEntry[] = BUILT_IN_PLUGINS,
    readonly unavailable: ReadonlyMap<string, string> = new Map(),
  ) {
    const byName = new Map(entries.toReversed().map((entry) => [entry.className, entry]));
    this.entries = [...byName.values()].sort((a, b) => a.className < b.className ? -1 : 1);
  }

  ofKind<K extends PluginKind>(kind: K): CatalogEntry<K>[] {
    return this.entries.filter((entry) => kindOf(entry) === kind) as CatalogEntry<K>[];
  }

  /** Returns the plugin with this class name, or else all that have it as an alias. */
  private matches(name: string, kind?: PluginKind): PluginEntry[] {
    const entries = kind === undefined ? this.entries : this.ofKind(kind);
    const exact = entries.filter(({ className }) => className === name);
    return exact.length > 0
      ? exact
      : entries.filter((entry) => aliasesOf(entry.className, kindOf(entry)).includes(name));
  }

  /** Returns null if the name is unknown or ambiguous. */
  findAny(name: string): PluginEntry | null {
    const matches = this.matches(name);
    return matches.length === 1 ? matches[0] : null;
  }

  /** Returns null if the name is unknown or ambiguous. */
  find<K extends PluginKind>(kind: K, name: string): CatalogEntry<K> | null {
    const matches = this.matches(name, kind);
    return matches.length === 1 ? matches[0] as CatalogEntry<K> : null;
  }

  /** Returns why the plugin with this name or alias is unavailable, or null if there is no such plugin. */
  unavailableReason(kind: PluginKind, name: string): string | null {
    const found = [...this.unavailable]
      .find(([className]) => className === name || aliasesOf(className, kind).includes(name));
    return found?.[1] ?? null;
  }

  /** Like `find`, but throws `PluginNotFoundError`. */
  require<K extends PluginKind>(kind: K, name: string): CatalogEntry<K> {
    const matches = this.matches(name, kind);
    if (matches.length === 1) return matches[0] as CatalogEntry<K>;
    const reason = matches.length === 0 ? this.unavailableReason(kind, name) : null;
    if (reason !== null) {
      throw new PluginNotFoundError(`The ${kind} ${name} is unavailable. ${reason}`);
    }
    const names = (matches.length > 0 ? matches : this.ofKind(kind))
      .map(({ className }) => className).join(", ");
    throw new PluginNotFoundError(
      matches.length > 0
        ? `More than one ${kind} matches alias ${name}. Please use full package and class name ` +
          `instead. Classes found: ${names}`
        : `Failed to find any class that implements ${SUFFIXES[kind]} and which name matches ` +
          `${name}, available ${kind}s are: ${names}`,
    );
  }
}
