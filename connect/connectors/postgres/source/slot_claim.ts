/** The replication slot that a config uses. Slot names are unique per server, not per database. */
import type { RawConfig } from "../../../config/config_def.ts";
import type { PluginContext, ResourceClaim } from "../../../plugins/plugin.ts";

const LOOPBACK = /^(?:localhost|127\.0\.0\.1|\[?::1\]?)$/;

/** Two addresses of one running server return the same value, but a clone or a standby does not. */
const SERVER_INSTANCE =
  "SELECT extract(epoch FROM pg_postmaster_start_time()) || ' ' || current_setting('port') AS id";

export function slotClaim(config: RawConfig): ResourceClaim | null {
  const valueOf = (key: string, fallback = ""): string => config[key]?.trim() || fallback;
  if (valueOf("snapshot.mode").toLowerCase() === "initial_only") return null;
  const host = valueOf("database.hostname").toLowerCase().replace(/\.$/, "");
  const port = valueOf("database.port", "5432");
  const slot = valueOf("slot.name", "debezium");
  return {
    key: "slot.name",
    description: `The replication slot ${slot} on this server`,
    id: `slot ${slot} ${LOOPBACK.test(host) ? "localhost" : host} ${Number(port) || port}`,
  };
}

export async function identifySlot(raw: RawConfig, context: PluginContext): Promise<string> {
  // The catalog imports this file, and must not load the connector.
  const { parseSourceConfig } = await import("./config/source_config.ts");
  const { Database } = await import("./database/database.ts");
  const config = parseSourceConfig(raw);
  const database = await Database.of(config, context, { initialStatements: [] });
  await using connection = await database.connect();
  return `slot ${config["slot.name"]} ${(await connection.query(SERVER_INSTANCE)).rows[0].id}`;
}
