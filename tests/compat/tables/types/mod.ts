/** Generated rows of every type pass through both sinks, and independent readers must return them. */
import { ClusterClient } from "../../../../client/cluster.ts";
import { joinPath } from "../../../../lib/fs/files.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { ConnectApi } from "../../../support/connect/connect_api.ts";
import { FAST_START } from "../../../support/connect/connect_node.ts";
import type { Lakehouse } from "../../../support/connect/iceberg/lakehouse.ts";
import type { ReaderName, Source } from "../../../support/connect/iceberg/readers.ts";
import { createSite } from "../../../support/processes/node_site.ts";
import { freePort, HOST } from "../../../support/processes/ports.ts";
import { startTakhin } from "../../../support/processes/running_node.ts";
import { dataDirectory, emptyDirectory } from "../../paths.ts";
import type { Report } from "../../report.ts";
import { CASES, EXISTING_TABLE_CASES, type TypeCase } from "./cases.ts";
import { checkFilters, checkRows, flatColumns, type Reading } from "./queries.ts";
import { type Dataset, generateDataset } from "./rows.ts";
import { type Setup, writeIceberg, writeParquet } from "./sinks.ts";

const CODECS = ["snappy", "zstd", "gzip", "none"];
const SMALL_FILTERED_COLUMNS = 12;

interface Output {
  readonly name: string;
  readonly isFiltered: boolean;
  write(): Promise<Source>;
}

function outputsOf(report: Report, setup: Setup, dataset: Dataset): Output[] {
  const table = { name: "Iceberg", isFiltered: true, write: () => writeIceberg(setup, dataset) };
  const codecs = dataset.includesParquet ? report.sample(CODECS, 1) : [];
  const files = codecs.map((codec, i) => ({
    name: `Parquet (${codec})`,
    // The statistics do not depend on the codec.
    isFiltered: i === 0,
    write: () => writeParquet(setup, dataset, codec),
  }));
  return [...files, table];
}

async function checkReading(
  report: Report,
  output: Output,
  reading: Reading,
  seed: number,
): Promise<void> {
  const { reader, dataset } = reading;
  const name = `${dataset.name}, ${output.name}, ${reader.name}`;
  const flat = flatColumns(dataset);
  await report.check(`${name}: all columns`, () => checkRows(reading, Object.keys(dataset.fields)));
  // Spark uses its vectorized Iceberg reader only without nested columns.
  await report.check(`${name}: flat columns`, () => checkRows(reading, flat));
  if (!output.isFiltered) return;
  const columns = report.sample(flat, SMALL_FILTERED_COLUMNS);
  // The other readers take much longer per query.
  const usesAllEdges = !report.isSmall && reader.name === "DuckDB";
  await report.check(
    `${name}: filters`,
    () => checkFilters(reading, columns, new SeededRandom(seed), usesAllEdges),
  );
}

export async function checkTypes(
  report: Report,
  lakehouse: Lakehouse,
  readers: readonly ReaderName[],
  cases: readonly TypeCase[] = report.isSmall ? CASES : [...CASES, ...EXISTING_TABLE_CASES],
): Promise<void> {
  const seed = Number(Deno.env.get("COMPAT_TYPES_SEED") ?? report.seed);
  report.note(`COMPAT_TYPES_SEED=${seed}`);
  const directory = await emptyDirectory(dataDirectory("table-types"));
  const address = `${HOST}:${freePort()}`;
  const configs = { ...FAST_START, "takhin.connect.address": address };
  await using node = await startTakhin(await createSite(joinPath(directory, "node"), configs));
  using client = new ClusterClient({ bootstrapServers: node.bootstrap });
  const setup = { lakehouse, client, api: new ConnectApi(`http://${address}`), directory };
  for (const typeCase of cases) {
    const dataset = generateDataset(typeCase, new SeededRandom(seed));
    await Promise.all(
      outputsOf(report, setup, dataset).map(async (output) => {
        const written = output.write();
        const isWritten = await report.check(
          `${dataset.name}, ${output.name}: written`,
          async () => {
            await written;
            return `${dataset.deadLetters.length} dead letters`;
          },
        );
        if (!isWritten) return;
        for (const name of readers) {
          if (name === "Spark" && dataset.hasTimeColumns) continue;
          const reading = { reader: await lakehouse.reader(name), source: await written, dataset };
          await checkReading(report, output, reading, seed);
        }
      }),
    );
  }
}
