/** Keeps the metadata and the small files of the sink's tables bounded, or warns that they grow (ADR 80). */
import { LRUCache } from "lru-cache";
import { FatalError } from "../../data/errors.ts";
import type { SinkTaskContext } from "../../plugins/plugin.ts";
import type {
  Catalog,
  Properties,
  Snapshot,
  TableCommit,
  TableFiles,
  TableMetadata,
} from "./catalog.ts";
import type { SinkSettings } from "./config.ts";
import {
  AGE_KEY,
  AGE_MS_DEFAULT,
  deleteExpired,
  EXPIRED_KEY,
  EXPIRED_SNAPSHOTS_MAX,
  expiredSnapshots,
  expiryCommit,
  numberProperty,
} from "./expiry.ts";
import { type DataFile, MANIFEST_LIST } from "./manifests.ts";
import { isOwnSnapshot, offsetsKey } from "./offsets.ts";
import type { ProblemCode, Warnings } from "./problems.ts";
import { isMergeDue, mergeGroup, planMerge, smallFileBytes } from "./small_files.ts";
import {
  historyOf,
  nextSequence,
  prepareSnapshot,
  readFile,
  type Replaced,
  type Storage,
} from "./snapshots.ts";

const ENABLED_KEY = "takhin.maintenance.enabled";
const DELETES_METADATA_KEY = "write.metadata.delete-after-commit.enabled";
/** With these, the catalog deletes its old metadata files. */
const METADATA_PROPERTIES: Properties = {
  [DELETES_METADATA_KEY]: "true",
  "write.metadata.previous-versions-max": "10",
};

const HOUR_MS = 3_600_000;
/** A new table retains about this many commits, but at least an hour and at most Iceberg's default. */
const RETAINED_COMMITS = 2_000;
/** Records wait meanwhile, so a call starts no table after this time. */
const SLICE_MS = 2_000;
const TABLES_MAX = 10_000;

/** What a snapshot adds to a table's metadata, without the offsets in its summary. */
const SNAPSHOT_BYTES = 600;
/** A quarter of the largest response that the catalog client accepts. */
const HISTORY_BYTES_WARNING = 8 * 1024 * 1024;
/** Each commit rewrites the history, so all versions of the metadata then have about 400 MB. */
const UNDELETED_SNAPSHOTS_WARNING = 1_000;
const SMALL_FILES_WARNING = 2_000;
const FAILURES_WARNING = 3;

interface MaintenanceParts {
  readonly settings: SinkSettings;
  readonly catalog: Catalog;
  readonly files: TableFiles;
  readonly context: SinkTaskContext;
  readonly warnings: Warnings;
}

interface TableState {
  /** When no more snapshots were due to expire, by the monotonic clock. */
  expiredMs: number;
  failures: number;
  /** For `planMerge`. */
  readonly settled: Set<string>;
}

/** Returns the properties of a table that the sink creates. */
export function createProperties(settings: SinkSettings): Properties {
  if (settings.maintenance === "none") return settings.createProperties;
  const ageMs = Math.max(HOUR_MS, RETAINED_COMMITS * settings.commitIntervalMs);
  const age = { [AGE_KEY]: String(Math.min(ageMs, AGE_MS_DEFAULT)) };
  return { [ENABLED_KEY]: "true", ...METADATA_PROPERTIES, ...age, ...settings.createProperties };
}

/** Every step can be interrupted, and none is retried before the table's next commit. */
export class Maintenance {
  private readonly due = new Set<string>();
  private readonly states = new LRUCache<string, TableState>({ max: TABLES_MAX });

  constructor(private readonly parts: MaintenanceParts) {}

  /** Call it regularly, with the tables that have just committed rows. It rejects only if the task was aborted. */
  async run(committed: readonly string[]): Promise<void> {
    const { clock, signal, logger, connectorName: connector } = this.parts.context;
    for (const name of committed) if (this.due.size < TABLES_MAX) this.due.add(name);
    const endMs = clock.monotonic() + SLICE_MS;
    for (const name of this.due) {
      if (clock.monotonic() > endMs) return;
      this.due.delete(name);
      const state = this.states.get(name) ??
        { expiredMs: -Infinity, failures: 0, settled: new Set() };
      this.states.set(name, state);
      try {
        await this.maintain(name, state);
        state.failures = 0;
        this.warn("maintenance_failed", name, null);
      } catch (thrown) {
        signal.throwIfAborted();
        const error = thrown instanceof Error ? thrown.message : String(thrown);
        logger.warn("failed to maintain table", { connector, table: name, error });
        if (++state.failures >= FAILURES_WARNING) this.warn("maintenance_failed", name, error);
      }
    }
  }

  private async maintain(name: string, state: TableState): Promise<void> {
    const { catalog, settings: { maintenance, branch } } = this.parts;
    // Only the snapshots of `main` can be counted without loading them.
    const table = await catalog.loadTable(name, branch === "main" ? "refs" : "all");
    if (table === null) return;
    const { properties } = table;
    const flag = (key: string, otherwise: boolean): boolean =>
      (properties[key] ?? String(otherwise)).toLowerCase() === "true";
    // Iceberg disables garbage collection for a table that shares its files.
    const isEnabled = maintenance !== "none" && flag(ENABLED_KEY, maintenance === "all") &&
      flag("gc.enabled", true);
    this.checkGrowth(name, table, isEnabled, flag(DELETES_METADATA_KEY, false));
    if (!isEnabled) return this.warn("files_not_deleted", name, null);
    const missing = Object.entries(METADATA_PROPERTIES).filter(([key]) => !(key in properties));
    if (missing.length > 0) {
      await this.update(name, table, "set-properties", { updates: Object.fromEntries(missing) });
    }
    try {
      await this.merge(name, table, state);
    } finally {
      await this.expire(name, table, state);
    }
  }

  private async expire(name: string, table: TableMetadata, state: TableState): Promise<void> {
    const { catalog, settings: { branch }, context: { clock } } = this.parts;
    const intervalMs = Math.min(numberProperty(table, AGE_KEY, AGE_MS_DEFAULT) / 10, HOUR_MS);
    if (clock.monotonic() < state.expiredMs + intervalMs) return;
    if (EXPIRED_KEY in table.properties) await this.finishExpiry(name);
    // No requirement can exclude a new tag, so nothing slow happens between this load and the commit.
    const loaded = await catalog.loadTable(name, "all");
    if (loaded?.["table-uuid"] !== table["table-uuid"]) return;
    const expired = expiredSnapshots(loaded, clock.now());
    if (expired.length > 0) {
      if (!await this.commit(name, expiryCommit(loaded, branch, expired))) return;
      await this.finishExpiry(name);
    }
    if (expired.length < EXPIRED_SNAPSHOTS_MAX) state.expiredMs = clock.monotonic();
  }

  private async finishExpiry(name: string): Promise<void> {
    const table = await this.parts.catalog.loadTable(name, "all");
    if (table?.properties[EXPIRED_KEY] === undefined) return;
    // Orphan files only cost storage, but an unbounded history would block the table.
    const cause = await deleteExpired(this.parts.files, table).then(
      () => null,
      (error) => error instanceof FatalError ? error.message : Promise.reject(error),
    );
    this.warn("files_not_deleted", name, cause);
    await this.update(name, table, "remove-properties", { removals: [EXPIRED_KEY] });
  }

  private async merge(name: string, table: TableMetadata, state: TableState): Promise<void> {
    const { catalog, files, settings: { branch, bufferBytesMax }, context } = this.parts;
    const [head] = historyOf(table, branch);
    const key = offsetsKey(context.connectorName);
    const offsets = head?.summary?.[key];
    if (offsets === undefined) return;
    const current = await readFile(files, MANIFEST_LIST, head["manifest-list"]);
    if (!isMergeDue(table, current)) return;
    const isCompacting = (each: Snapshot): boolean =>
      each.summary?.operation === "replace" && !isOwnSnapshot(each);
    const history = historyOf(await catalog.loadTable(name, "all") ?? table, branch);
    if (history.some(isCompacting)) return;
    const plan = await planMerge(files, table, current, bufferBytesMax, state.settled);
    await this.replace(name, table, plan, { [key]: offsets });
  }

  /** Deletes the files that it wrote if the commit has certainly failed. */
  private async replace(
    name: string,
    table: TableMetadata,
    plan: Replaced,
    properties: Properties,
  ): Promise<void> {
    const { catalog, settings: { branch, codec }, context: { clock, signal } } = this.parts;
    const { files: storage } = this.parts;
    let unused: string[] = [];
    const files: Storage = {
      read: (location) => storage.read(location),
      write: (location, bytes) => (unused.push(location), storage.write(location, bytes)),
    };
    try {
      const dataFiles: DataFile[] = [];
      for (const group of plan.groups) {
        dataFiles.push(await mergeGroup(files, table, group, { codec, signal }));
      }
      const change = { table, branch, dataFiles, properties, nowMs: clock.now(), replaced: plan };
      const commit = await prepareSnapshot(files, change);
      const written = unused;
      unused = [];
      if (await this.commit(name, commit)) return;
      // A proxy's repetition of a successful commit also conflicts. No later one can have this sequence number.
      const { snapshots = [] } = await catalog.loadTable(name, "all") ?? {};
      const rival = snapshots.find((each) => each["sequence-number"] === nextSequence(table));
      if (rival !== undefined && !written.includes(rival["manifest-list"])) unused = written;
    } finally {
      for (const location of unused) await storage.delete(location);
    }
  }

  private update(name: string, table: TableMetadata, action: string, fields: object) {
    const requirements = [{ type: "assert-table-uuid", uuid: table["table-uuid"] }];
    return this.commit(name, { requirements, updates: [{ action, ...fields }] });
  }

  /** Returns false after a conflict. */
  private async commit(name: string, commit: TableCommit): Promise<boolean> {
    const result = await this.parts.catalog.commit(name, commit);
    if (result.outcome === "unknown") throw new Error(result.reason);
    return result.outcome === "committed";
  }

  private checkGrowth(
    name: string,
    table: TableMetadata,
    isEnabled: boolean,
    deletesMetadata: boolean,
  ): void {
    const { settings: { branch, bufferBytesMax, maintenance }, context } = this.parts;
    const { snapshotCount: count = 0, properties } = table;
    const offsets = properties[offsetsKey(context.connectorName)] ?? "";
    const isLarge = count * (SNAPSHOT_BYTES + offsets.length) >= HISTORY_BYTES_WARNING;
    const isUndeleted = !isEnabled && !deletesMetadata && maintenance !== "none" &&
      count >= UNDELETED_SNAPSHOTS_WARNING;
    const history = `The table has ${count} snapshots, and each commit rewrites their metadata.`;
    this.warn("too_many_snapshots", name, isLarge || isUndeleted ? history : null);

    const { summary = {} } = historyOf(table, branch).at(0) ?? {};
    const [files, bytes] = [summary["total-data-files"], summary["total-files-size"]].map(Number);
    const isSmall = bytes / files < smallFileBytes(bufferBytesMax) / 4;
    const cause = `The table has ${files} data files, most of them small, which slows queries.`;
    this.warn("too_many_small_files", name, files >= SMALL_FILES_WARNING && isSmall ? cause : null);
  }

  private warn(code: ProblemCode, name: string, cause: string | null): void {
    const { warnings } = this.parts;
    if (cause === null) warnings.remove(code, name);
    else warnings.add(code, name, cause);
  }
}
