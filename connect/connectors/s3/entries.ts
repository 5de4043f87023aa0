/** The catalog entries of the sinks that write to S3. */
import { VERSION } from "../../../lib/version.ts";
import type { PluginEntry } from "../../plugins/plugin.ts";

export const S3_ENTRIES: readonly PluginEntry[] = [
  {
    className: "io.confluent.connect.s3.S3SinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("./s3_sink.ts")).s3Sink,
  },
  {
    className: "org.apache.iceberg.connect.IcebergSinkConnector",
    type: "sink",
    version: VERSION,
    load: async () => (await import("../iceberg/connector.ts")).ICEBERG_SINK,
  },
];
