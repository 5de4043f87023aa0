/** The S3 sink's entry in the catalog. */
import { VERSION } from "../../../lib/version.ts";
import type { PluginEntry } from "../../plugins/plugin.ts";

export const S3_ENTRIES: readonly PluginEntry[] = [
  {
    className: "io.confluent.connect.s3.S3SinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("./s3_sink.ts")).s3Sink,
  },
];
