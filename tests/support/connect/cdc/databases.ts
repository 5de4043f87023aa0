/** Prepares PostgreSQL for the CDC cases. */
import type { PostgresServer } from "../postgres.ts";
import { CDC_CASES, TEMPLATE_SQL } from "./cases.ts";

export function connectionConfig(server: PostgresServer): Record<string, string> {
  return {
    "database.hostname": server.host,
    "database.port": String(server.port),
    "database.user": server.user,
    "database.password": server.password,
  };
}

export async function createCaseDatabases(server: PostgresServer): Promise<void> {
  {
    await using template = await server.connect("template1");
    await template.query(TEMPLATE_SQL);
  }
  await using admin = await server.connect();
  for (const { name, setup } of CDC_CASES) {
    await admin.query(`CREATE DATABASE "${name}" STRATEGY file_copy`);
    await using database = await server.connect(name);
    await database.query(setup);
  }
}
