/** A client logs in, writes records, and reads them back. */
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { cached, emptyFolder } from "../paths.ts";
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

/** How many partitions the broker is to give a new topic. */
export const PARTITIONS = 3;

const INPUT = { seed: 20_261, partitions: PARTITIONS, count: 1_000 };

/** All clients that are here. */
export function installedWriters(report: Report): readonly Writer[] {
  if (systemFiles.exists(cached("franz-go/client"))) return [...WRITERS, FRANZ_GO];
  report.note("franz-go is left out: there is no Go");
  return WRITERS;
}

export interface RoundTrip {
  readonly bootstrap: string;
  readonly security: ClientSecurity;
  /** Tells its topic and its files from those of the client's other trips. */
  readonly label: string;
  /** Its files come into a folder below this one. */
  readonly folder: string;
}

/** Returns what is worth saying of its success. */
export async function roundTrip(writer: Writer, trip: RoundTrip): Promise<string> {
  const { bootstrap, security } = trip;
  const topic = `${writer.name} ${trip.label}`.replaceAll(" ", "-");
  const folder = await emptyFolder(joinPath(trip.folder, topic));
  const adapt = writer.limits?.adapt ?? ((record: CompatRecord) => record);
  const written = Array.from(generateRecords(INPUT), (record) => lineOf(adapt(record)));
  const input = joinPath(folder, "input");
  await Deno.writeTextFile(input, `${written.join("\n")}\n`);
  await writer.write(bootstrap, input, new Map([[topic, "none"]]), security);
  // kafkajs reads in groups only.
  const reader = [...READERS, FRANZ_GO].find(({ name }) => name === writer.name) ?? READERS[0];
  for await (const [, lines] of reader.read(bootstrap, [topic], folder, security)) {
    requireRecords(withoutTimestamps(byPartition(lines)), withoutTimestamps(byPartition(written)));
  }
  return `${written.length} records, read by ${reader.name}`;
}
