/** Reads the SQL and the configs of docs/connect/copy-database.md. */
import type { ConnectorConfig } from "../../../support/connect/connect_api.ts";

const GUIDE = await Deno.readTextFile(
  new URL("../../../../docs/connect/copy-database.md", import.meta.url),
);

export type Side = "source" | "sink";
export type Format = "avro" | "json";

/** Creates the connectors' role on a server. */
export const ROLE_SQL: string = GUIDE.match(/CREATE ROLE [^"]*|GRANT SET [^']*/g)!.join("; ");

/** Replaces only the guide's port and database names, from which its other names derive. */
export function readGuide(
  names: Readonly<Record<Side, string>>,
  port: number,
  format: Format,
): Record<Side, ConnectorConfig> & { publishSql: string } {
  const text = GUIDE.replaceAll("5432", String(port)).replaceAll("shop", names.source)
    .replaceAll("warehouse", names.sink);
  const jsonKeys = JSON.parse(/```json\n([^`]*)/.exec(text)![1]);
  const [source, sink] = text.matchAll(/<<'JSON'\n(.*?)\nJSON/gs).map((match) => {
    const config: ConnectorConfig = JSON.parse(match[1]).config;
    if (format === "avro") return config;
    const others = Object.entries(config).filter(([key]) => !key.includes(".converter"));
    return { ...Object.fromEntries(others), ...jsonKeys };
  });
  return { source, sink, publishSql: /<<'SQL'\n(.*?)\nSQL/s.exec(text)![1] };
}
