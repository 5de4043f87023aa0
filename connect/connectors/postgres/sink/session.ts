/** What the parts of one sink task share. */
import type { SinkTaskContext } from "../../../plugins/plugin.ts";
import type { PostgresConnection } from "../connection.ts";
import type { SinkSettings } from "./config/settings.ts";
import type { Differences } from "./state/differences.ts";
import type { StateTable } from "./state/state_table.ts";

export interface SinkSession {
  readonly database: PostgresConnection;
  readonly settings: SinkSettings;
  readonly context: SinkTaskContext;
  readonly state: StateTable;
  readonly differences: Differences;
  /** The result is cached for one batch, because a topic can gain partitions. */
  hasOnePartition(topic: string): Promise<boolean>;
}
