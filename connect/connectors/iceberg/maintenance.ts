/** Keeps the metadata and the small files of the sink's tables bounded, or warns that they grow (ADR 65). */
import { LRUCache } from "lru-cache";
import type { SinkTaskContext } from "../../plugins/plugin.ts";
import { messageOf } from "../../../lib/error_message.ts";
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
  deleteExpired,
  EXPIRED_KEY,
  EXPIRED_SNAPSHOTS_MAX,
  expiryCommit,
  planExpiry,
} from "./expiry.ts";
import { historyWarning, MetadataProbe, smallFilesWarning } from "./growth.ts";
import { type DataFile, MANIFEST_LIST } from "./manifests.ts";
import { isOwnSnapshot, offsetsKey } from "./offsets.ts";
import type { ProblemCode, Warnings } from "./problems.ts";
import { isMergeDue, mergeGroup, planMerge, planReclaim } from "./small_files.ts";
import {
  historyOf,
  isRejection,
  nextSequence,
  prepareSnapshot,
  readFile,
  type Replaced,
  type Storage,
} from "./snapshots.ts";
import { HOUR_MS, isMaintained, METADATA_PROPERTIES, snapshotAgeMs } from "./table_properties.ts";

/** Maintenance delays the task's records, so after this time the remaining tables wait for the next call. */
const SLICE_MS = 2_000;
const TABLES_MAX = 10_000;
/** Tables mostly share the cause of a warning, and a status must have room for more serious ones. */
const WARNED_TABLES_MAX = 10;
const FAILURES_WARNING = 3;

interface MaintenanceParts {
  readonly settings: SinkSettings;
  readonly catalog: Catalog;
  readonly files: TableFiles;
  readonly context: SinkTaskContext;
  readonly warnings: Warnings;
}

interface TableState {
  /** The monotonic time of the last expiry that left no expired snapshot behind. */
  expiredMs: number;
  failures: number;
  /** The large manifests that `planMerge` need not read again. */
  readonly settled: Set<string>;
  readonly probe: MetadataProbe;
  /** The files of a merge that is not known to be committed. */
  unconfirmed?: { readonly uuid: string; readonly sequence: number; readonly files: string[] };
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
        { expiredMs: -Infinity, failures: 0, settled: new Set(), probe: new MetadataProbe() };
      this.states.set(name, state);
      try {
        await this.maintain(name, state);
        state.failures = 0;
        this.warn("maintenance_failed", name, null);
      } catch (thrown) {
        signal.throwIfAborted();
        const error = messageOf(thrown);
        logger.warn("failed to maintain table", { connector, table: name, error });
        if (++state.failures >= FAILURES_WARNING) this.warn("maintenance_failed", name, error);
      }
    }
  }

  private async maintain(name: string, state: TableState): Promise<void> {
    const { catalog, files, settings, context: { connectorName } } = this.parts;
    // Only the snapshots of `main` can be counted without loading them.
    const table = await catalog.loadTable(name, settings.branch === "main" ? "refs" : "all");
    if (table === null) return;
    this.warn("too_many_snapshots", name, historyWarning(table, settings, connectorName));
    this.warn("too_many_small_files", name, smallFilesWarning(table, settings));
    if (!isMaintained(table, settings)) {
      this.warn("metadata_not_deleted", name, null);
      return this.warn("files_not_deleted", name, null);
    }
    const missing = Object.entries(METADATA_PROPERTIES)
      .filter(([key]) => !(key in table.properties));
    if (missing.length > 0) {
      await this.update(name, table, "set-properties", { updates: Object.fromEntries(missing) });
    }
    try {
      await this.merge(name, table, state);
    } finally {
      await this.expire(name, table, state);
    }
    const cause = await state.probe.warning(table, files);
    if (cause !== undefined) this.warn("metadata_not_deleted", name, cause);
  }

  private async expire(name: string, table: TableMetadata, state: TableState): Promise<void> {
    const { catalog, settings: { branch }, context: { clock } } = this.parts;
    const intervalMs = Math.min(snapshotAgeMs(table) / 10, HOUR_MS);
    if (clock.monotonic() < state.expiredMs + intervalMs) return;
    if (EXPIRED_KEY in table.properties) await this.finishExpiry(name);
    // A commit cannot require that no tag was added since the load, so keep the time between them short.
    const loaded = await catalog.loadTable(name, "all");
    if (loaded?.["table-uuid"] !== table["table-uuid"]) return;
    const expiry = planExpiry(loaded, branch, clock.now());
    if (expiry.refs.length > 0 || expiry.snapshots.length > 0) {
      if (!await this.commit(name, expiryCommit(loaded, branch, expiry))) return;
      await this.finishExpiry(name);
    }
    if (expiry.snapshots.length < EXPIRED_SNAPSHOTS_MAX) state.expiredMs = clock.monotonic();
  }

  private async finishExpiry(name: string): Promise<void> {
    const table = await this.parts.catalog.loadTable(name, "all");
    if (table?.properties[EXPIRED_KEY] === undefined) return;
    // Orphan files only cost storage, but an unbounded history would block the table.
    const cause = await deleteExpired(this.parts.files, table).then(
      () => null,
      (error) => isRejection(error) ? error.message : Promise.reject(error),
    );
    this.warn("files_not_deleted", name, cause);
    await this.update(name, table, "remove-properties", { removals: [EXPIRED_KEY] });
  }

  private async merge(
    name: string,
    table: TableMetadata,
    state: TableState,
    mayReclaim = true,
  ): Promise<void> {
    const { catalog, files, settings: { branch, bufferBytesMax }, context } = this.parts;
    await this.deleteUncommitted(name, state);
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
    const reclaim = mayReclaim ? await planReclaim(files, table, current, history) : null;
    const isReclaiming = reclaim !== null && reclaim.manifests.length > 0;
    const plan = isReclaiming
      ? reclaim
      : await planMerge(files, table, current, bufferBytesMax, state.settled);
    const isCommitted = await this.replace(name, table, plan, { [key]: offsets }, state);
    await this.deleteUncommitted(name, state);
    if (!isReclaiming || !isCommitted) return;
    // The merge is a second snapshot, because an expiry deletes only files that were live in the sink's manifests.
    const reloaded = await catalog.loadTable(name, "all");
    if (reloaded?.["table-uuid"] !== table["table-uuid"]) return;
    await this.merge(name, reloaded, state, false);
  }

  /** Returns false after a conflict. */
  private async replace(
    name: string,
    table: TableMetadata,
    plan: Replaced,
    properties: Properties,
    state: TableState,
  ): Promise<boolean> {
    const { files: storage, settings: { branch, codec }, context: { clock, signal } } = this.parts;
    const unused: string[] = [];
    const files: Storage = {
      read: (location) => storage.read(location),
      write: (location, bytes) => {
        unused.push(location);
        return storage.write(location, bytes);
      },
    };
    try {
      const dataFiles: DataFile[] = [];
      for (const group of plan.groups) {
        dataFiles.push(await mergeGroup(files, table, group, { codec, signal }));
      }
      const change = { table, branch, dataFiles, properties, nowMs: clock.now(), replaced: plan };
      const commit = await prepareSnapshot(files, change);
      const uuid = table["table-uuid"];
      const sequence = nextSequence(table);
      state.unconfirmed = { uuid, sequence, files: unused.splice(0) };
      const isCommitted = await this.commit(name, commit);
      if (isCommitted) state.unconfirmed = undefined;
      return isCommitted;
    } finally {
      for (const location of unused) await storage.delete(location);
    }
  }

  /**
   * Deletes the files of a merge once another snapshot has taken its sequence number, which proves
   * that the merge was not committed. A reported conflict does not prove that, because a proxy may
   * have repeated a commit that succeeded.
   */
  private async deleteUncommitted(name: string, state: TableState): Promise<void> {
    if (state.unconfirmed === undefined) return;
    const { uuid, sequence, files } = state.unconfirmed;
    const table = await this.parts.catalog.loadTable(name, "all");
    const winner = table?.snapshots.find((each) => each["sequence-number"] === sequence);
    if (table?.["table-uuid"] === uuid && winner && !files.includes(winner["manifest-list"])) {
      for (const location of files) await this.parts.files.delete(location);
    }
    // After a conflict, the sequence number may be free until the sink's next commit.
    if (table === null || nextSequence(table) !== sequence) state.unconfirmed = undefined;
  }

  private update(
    name: string,
    table: TableMetadata,
    action: string,
    fields: object,
  ): Promise<boolean> {
    const requirements = [{ type: "assert-table-uuid", uuid: table["table-uuid"] }];
    return this.commit(name, { requirements, updates: [{ action, ...fields }] });
  }

  /** Returns false after a conflict. */
  private async commit(name: string, commit: TableCommit): Promise<boolean> {
    const result = await this.parts.catalog.commit(name, commit);
    if (result.outcome === "unknown") throw new Error(result.reason);
    return result.outcome === "committed";
  }

  private warn(code: ProblemCode, name: string, cause: string | null): void {
    const { warnings } = this.parts;
    if (cause === null) warnings.remove(code, name);
    else warnings.add(code, name, cause, WARNED_TABLES_MAX);
  }
}
