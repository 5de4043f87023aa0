/** Authenticates a client, produces records, and consumes them again. */
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { cached, emptyDirectory } from "../paths.ts";
import { generateRecords } from "../records/generator.ts";
import {
  byPartition,
  type CompatRecord,
  lineOf,
  requireRecords,
  withoutTimestamps,
} from "../records/lines.ts";
import type { Report } from "../report.ts";
import { FRANZ_GO, READERS, type Writer, WRITERS } from "./mod.ts";
import type { ClientSecurity } from "./security.ts";

/** The `num.partitions` that the broker must be configured with. */
export const PARTITIONS = 3;

const INPUT = { seed: 20_261, partitions: PARTITIONS, count: 1_000 };

/** Returns the installed clients. */
export function installedWriters(report: Report): readonly Writer[] {
  if (systemFiles.exists(cached("franz-go/client"))) return [...WRITERS, FRANZ_GO];
  report.skip("franz-go", "Go is not installed");
  return WRITERS;
}

export interface RoundTrip {
  readonly bootstrap: string;
  readonly security: ClientSecurity;
  /** Distinguishes the topic and files from those of the client's other round trips. */
  readonly label: string;
  /** The parent of the directory for this round trip's files. */
  readonly directory: string;
}

/** Returns a summary for the report. */
export async function roundTrip(writer: Writer, trip: RoundTrip): Promise<string> {
  const { bootstrap, security } = trip;
  const topic = `${writer.name} ${trip.label}`.replaceAll(" ", "-");
  const directory = await emptyDirectory(joinPath(trip.directory, topic));
  const adapt = writer.limits?.adapt ?? ((record: CompatRecord) => record);
  const written = Array.from(generateRecords(INPUT), (record) => lineOf(adapt(record)));
  const input = joinPath(directory, "input");
  await Deno.writeTextFile(input, `${written.join("\n")}\n`);
  await writer.write(bootstrap, input, new Map([[topic, "none"]]), security);
  // kafkajs consumes only in groups, so another client reads its records.
  const reader = [...READERS, FRANZ_GO].find(({ name }) => name === writer.name) ?? READERS[0];
  for await (const [, lines] of reader.read(bootstrap, [topic], directory, security)) {
    requireRecords(withoutTimestamps(byPartition(lines)), withoutTimestamps(byPartition(written)));
  }
  return `${written.length} records, read by ${reader.name}`;
}
