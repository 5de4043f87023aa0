/** The file connectors' entries in the catalog. */
import { VERSION } from "../../../lib/version.ts";
import type { PluginEntry } from "../../plugins/plugin.ts";

export const FILE_ENTRIES: readonly PluginEntry[] = [
  {
    className: "org.apache.kafka.connect.file.FileStreamSourceConnector",
    type: "source",
    version: VERSION,
    load: async () => (await import("./file_source.ts")).fileSource,
  },
  {
    className: "org.apache.kafka.connect.file.FileStreamSinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("./file_sink.ts")).fileSink,
  },
];
