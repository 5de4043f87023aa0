/** The PostgreSQL source's entry in the catalog. */
import { VERSION } from "../../../../lib/version.ts";
import type { PluginEntry } from "../../../plugins/plugin.ts";
import { identifySlot, slotClaim } from "./slot_claim.ts";

export const POSTGRES_SOURCE_ENTRIES: readonly PluginEntry[] = [{
  className: "io.debezium.connector.postgresql.PostgresConnector",
  type: "source",
  version: VERSION,
  claim: slotClaim,
  identifyClaim: identifySlot,
  load: async () => (await import("./connector.ts")).postgresSource,
}];
