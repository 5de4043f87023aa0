/** Reads the SQL and the configs of docs/connect/copy-database.md. */
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";

const GUIDE = await Deno.readTextFile(
  new URL("../../../../docs/connect/copy-database.md", import.meta.url),
);

export type Side = "source" | "sink";
export type Format = "avro" | "json";

/** The roles of a managed server. `app` owns the tables. */
const PREREQUISITES = "CREATE ROLE administrator CREATEROLE CREATEDB REPLICATION; " +
  "SET ROLE administrator; CREATE ROLE app";

/** Creates the roles of a server. Only the grant for a dumped schema runs as a superuser. */
export const ROLE_SQL: string = [
  PREREQUISITES,
  ...GUIDE.match(/^(?:CREATE ROLE|ALTER ROLE|GRANT app) [^;]*/gm)!,
  "RESET ROLE",
  /GRANT SET [^']*/.exec(GUIDE)![0],
].join("; ");

export interface Guide {
  readonly configs: Record<Side, ConnectorConfig>;
  /** The administrator's statement in each database. */
  readonly grants: Record<Side, string>;
}

/** Replaces only the guide's port and database names, from which its other names derive. */
export function readGuide(
  names: Readonly<Record<Side, string>>,
  port: number,
  format: Format,
): Guide {
  const text = GUIDE.replaceAll("5432", String(port)).replaceAll("shop", names.source)
    .replaceAll("warehouse", names.sink);
  const avroKeys = JSON.parse(/```json\n([^`]*)/.exec(text)![1]);
  const [source, sink] = text.matchAll(/<<'JSON'\n(.*?)\nJSON/gs).map((match) => {
    const config: ConnectorConfig = JSON.parse(match[1]).config;
    if (format === "json") return config;
    const others = Object.entries(config).filter(([key]) => !key.includes(".converter"));
    return { ...Object.fromEntries(others), ...avroKeys };
  });
  const grants = {
    source: /GRANT .* ON DATABASE [^;]*/.exec(text)![0],
    sink: /GRANT .* ON SCHEMA [^']*/.exec(text)![0],
  };
  return { configs: { source, sink }, grants };
}
