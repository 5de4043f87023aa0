/** `streams-oracle`: compares the test driver of `takhin/streams` with Kafka's `TopologyTestDriver`. */
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";
import { findDifference } from "../streams_library/oracle/compare.ts";
import { compareSeeds, seedRange } from "../streams_library/oracle/differential.ts";
import { runInTakhin } from "../streams_library/oracle/interpreter.ts";
import { KAFKA_DEFECTS, type KafkaDefect } from "../streams_library/oracle/kafka_defects.ts";
import { KafkaOracle } from "../streams_library/oracle/kafka_oracle.ts";

const CASES = { small: 200, full: 5000 };
const ROCKSDB_CASES = 100;

export async function streamsOracle(report: Report): Promise<void> {
  await using kafka = new KafkaOracle(await emptyDirectory(dataDirectory("streams-oracle")));
  const first = report.seed;
  const seeds = seedRange(first, report.isSmall ? CASES.small : CASES.full);

  await report.check(`random topologies from seed ${first} have Kafka's results`, async () => {
    const { coverage, summary } = await compareSeeds(seeds, kafka);
    if (!report.isSmall) { for (const line of coverage.table()) report.note(line); }
    return summary;
  });
  for (const [name, defect] of Object.entries(KAFKA_DEFECTS)) {
    const title = `only Kafka has this defect: ${defect.description}`;
    await report.check(title, () => checkDefect(kafka, name, defect));
  }
  if (report.isSmall) return report.notRun("the comparison with RocksDB stores");
  await report.check("random topologies have the results of Kafka with RocksDB", async () => {
    return (await compareSeeds(seeds.slice(0, ROCKSDB_CASES), kafka, true)).summary;
  });
}

async function checkDefect(kafka: KafkaOracle, name: string, defect: KafkaDefect): Promise<void> {
  const actual = await runInTakhin(defect);
  const settings = typeof defect.evidence === "string" ? [] : [defect.evidence];
  for (const each of [{ corrections: [name] }, ...settings]) {
    const difference = findDifference(await kafka.run(defect, each), actual);
    requireTrue(difference === undefined, `with ${JSON.stringify(each)}, ${difference}`);
  }
  const stock = await kafka.run(defect);
  const isPresent = !("error" in stock) && findDifference(stock, actual) !== undefined;
  requireTrue(isPresent, `Kafka no longer has it: remove ${name} from OracleCorrections.java`);
}
