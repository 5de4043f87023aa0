/** The behavior of the PostgreSQL sink, independent of which connector class configured it. */
import type { ConnectionSettings } from "../../connection.ts";
import type { TlsValues } from "../../tls_files.ts";
import type { TimeUnit } from "../values/implied_unit.ts";

export type InsertMode = "insert" | "upsert" | "update";
export type KeyMode = "none" | "kafka" | "record_key" | "record_value" | "record_header";

/** What happens to a delete or a truncate. `reject` treats it as a bad record. */
export type EventHandling = "apply" | "skip" | "reject";

/** The config keys that error messages recommend. */
export interface KeyNames {
  readonly keyMode: string;
  readonly keyFields: string;
  readonly tableFormat: string;
  /** A key with the value that enables the feature. */
  readonly createTables: string;
  readonly addColumns: string;
}

export interface SinkSettings {
  readonly connection: ConnectionSettings;
  readonly tls: TlsValues;
  /** Replaces the role's `search_path`. */
  readonly searchPath: readonly string[] | null;
  /** Null keeps the role that the database sets for the session. */
  readonly replicationRole: "origin" | "replica" | null;
  /** The subscribed topics, or null for a pattern. */
  readonly topics: readonly string[] | null;
  readonly timeUnit: TimeUnit | null;
  readonly insertMode: InsertMode;
  readonly keyMode: KeyMode;
  readonly keyFields: readonly string[];
  readonly deletes: EventHandling;
  readonly truncates: EventHandling;
  readonly createsTables: boolean;
  readonly addsColumns: boolean;
  readonly tableFormat: string;
  /** Whether the dots of a topic name become underscores in a table name. */
  readonly replacesDots: boolean;
  /** If false, names are folded to lowercase, as PostgreSQL folds unquoted ones. */
  readonly preservesCase: boolean;
  /** Applies to the fields that are not part of the primary key. */
  readonly includesField: (topic: string, field: string) => boolean;
  readonly replacesNullWithDefault: boolean;
  /** The column for a value that is a plain string, or null if such a record is bad. */
  readonly stringColumn: string | null;
  /** Whether a record whose TOAST value is unknown is skipped and reported, instead of being bad. */
  readonly reportsUnavailable: boolean;
  readonly createsGeneratedColumns: boolean;
  readonly snapshotReplacesRows: boolean | null;
  readonly placeholder: string;
  readonly statementRowsMax: number;
  readonly keyNames: KeyNames;
}
