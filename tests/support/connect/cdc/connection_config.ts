/** The source's keys for a test server. */
import type { PostgresServer } from "../postgres.ts";

export function connectionConfig(server: PostgresServer): Record<string, string> {
  return {
    "database.hostname": server.host,
    "database.port": String(server.port),
    "database.user": server.user,
    "database.password": server.password,
    "database.dbname": "postgres",
  };
}
