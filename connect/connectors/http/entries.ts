/** The catalog entry of the HTTP sink. */
import { VERSION } from "../../../lib/version.ts";
import type { PluginEntry } from "../../plugins/plugin.ts";

export const HTTP_ENTRIES: readonly PluginEntry[] = [{
  className: "io.aiven.kafka.connect.http.HttpSinkConnector",
  type: "sink",
  version: VERSION,
  load: async () => (await import("./connector.ts")).HTTP_SINK,
}];
