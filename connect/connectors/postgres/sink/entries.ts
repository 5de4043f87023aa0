/** The PostgreSQL sink's entries in the catalog. */
import { VERSION } from "../../../../lib/version.ts";
import type { PluginEntry } from "../../../plugins/plugin.ts";

export const POSTGRES_SINK_ENTRIES: readonly PluginEntry[] = [
  {
    className: "io.debezium.connector.jdbc.JdbcSinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("./connectors.ts")).debeziumSink,
  },
  {
    className: "io.confluent.connect.jdbc.JdbcSinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("./connectors.ts")).confluentSink,
  },
];
