/** Finds the PostgreSQL replication slot of a connector without loading its plugin. */
import type { StoredConnector } from "./connector.ts";

/** The class of the PostgreSQL source, and its aliases. */
const POSTGRES_SOURCE = [
  "io.debezium.connector.postgresql.PostgresConnector",
  "PostgresConnector",
  "Postgres",
];

const DEFAULT_SLOT = "debezium";

/** Returns null unless the connector is a PostgreSQL source. Variables are not resolved. */
export function replicationSlotOf({ config }: Pick<StoredConnector, "config">): string | null {
  if (!POSTGRES_SOURCE.includes(config["connector.class"].trim())) return null;
  return config["slot.name"]?.trim() || DEFAULT_SLOT;
}
