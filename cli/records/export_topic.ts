/** Runs `export` with the scan that the export API uses, so that both write the same bytes. */
import { Buffer } from "node:buffer";
import type { ClusterClient } from "../../client/cluster.ts";
import type { Format } from "../../services/records/content.ts";
import { type ExportOptions, ExportText } from "../../services/records/scan/export_text.ts";
import { searchChunk, type SearchSpec } from "../../services/records/scan/chunk.ts";
import { type RangeRequest, resolveRanges } from "../../services/records/scan/ranges.ts";
import { TopicScan } from "../../services/records/scan/topic_scan.ts";
import { withSchemas } from "../../services/records/scan/with_schemas.ts";
import type { Arguments } from "../../lib/text/args.ts";
import type { Serdes } from "../../services/registry/serdes.ts";
import { ExitCode, PROGRAM } from "../command.ts";
import { withCluster } from "../connection/connect.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { print, printError, Progress } from "../format/output.ts";
import { printJson } from "../format/result.ts";
import { transferText } from "../format/transfer.ts";
import { writeFileAtomically } from "../format/output_file.ts";
import { waitForCommittedRecords } from "./open_transactions.ts";
import { isolationFrom, openTransactionWarning, selectedPartitions } from "./read_options.ts";
import { withSerdes } from "../connection/schema_registry.ts";

export interface ExportRequest extends ExportOptions, Pick<RangeRequest, "from" | "to"> {
  readonly topic: string;
  /** Undefined for standard output. */
  readonly file: string | undefined;
  readonly keyFormat: Format;
  readonly valueFormat: Format;
}

export function exportTopic(args: Arguments, request: ExportRequest): Promise<number> {
  const { topic, file, from, to } = request;
  return withSerdes(args, (serdes) =>
    withCluster(args, async (cluster, config) => {
      const isolation = isolationFrom(args, config);
      const partitions = selectedPartitions(args, await cluster.topic(topic));
      const range = { partitions, from, to, isolation };
      const blocked = isolation === "committed"
        ? await waitForCommittedRecords(cluster, topic, range, {
          clock: cluster.clock,
          onWait: (message) => printError(`${PROGRAM}: ${message}`),
        })
        : [];
      const scan = await openScan(cluster, serdes, request, range);
      const text = new ExportText(scan, request);
      if (file === undefined) await writeAll(scan, text, print);
      else await writeFileAtomically(file, (write) => writeAll(scan, text, write));
      if (blocked.length > 0) printError(`${PROGRAM}: ${openTransactionWarning(blocked)}`);
      if (file !== undefined || Deno.stderr.isTerminal()) {
        printError(`${pluralize(text.records, "record")} exported.`);
      }
      if (file !== undefined && args.has("json")) {
        printJson({
          topic,
          file,
          format: request.format,
          records: text.records,
          blockedPartitions: blocked,
        });
      }
      return ExitCode.OK;
    }));
}

async function openScan(
  client: ClusterClient,
  serdes: Serdes,
  { topic, format, keyFormat, valueFormat }: ExportRequest,
  range: RangeRequest,
): Promise<TopicScan> {
  const { topicId, partitions } = await client.topic(topic);
  const spec: SearchSpec = {
    topic,
    filter: { isolation: range.isolation },
    fromTime: range.from ?? -Infinity,
    toTime: range.to ?? Infinity,
    masks: [],
    keyFormat,
    valueFormat,
    export: { format, topicId, partitionCount: partitions.length },
  };
  // With an explicit encoding, the export works without access to the registry.
  const registryFor = (isKey: boolean) => {
    const encoding = isKey ? keyFormat : valueFormat;
    return Promise.resolve(encoding === "auto" || encoding === "schema" ? serdes : null);
  };
  const search = withSchemas(registryFor, searchChunk);
  return new TopicScan(
    { client, spec, search },
    await resolveRanges(client, topic, range, null),
    "oldest",
  );
}

async function writeAll(
  scan: TopicScan,
  text: ExportText,
  write: (chunk: string) => void,
): Promise<void> {
  const { offsetsLeft: offsets } = scan;
  let bytes = 0;
  // The size of the output is unknown until the end, so the ETA follows from the offsets.
  const progress = new Progress((elapsedMs) => {
    const transfer = { bytes, totalBytes: null, fraction: 1 - scan.offsetsLeft / offsets };
    return `${pluralize(text.records, "record")} exported, ${transferText(transfer, elapsedMs)}`;
  });
  try {
    while (!text.isDone) {
      const chunk = await text.next();
      write(chunk);
      bytes += Buffer.byteLength(chunk);
      if (!Deno.stdout.isTerminal() || write !== print) progress.tick();
    }
  } finally {
    progress.end();
  }
}
