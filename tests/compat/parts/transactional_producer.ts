/** `transactional-producer`: runs the cases of Takhin's own transactional producer against Apache Kafka. */
import { transactionalProducerCases } from "../../support/client/transactional_producer_cases.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { startKafka } from "../../support/processes/running_node.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";

export async function transactionalProducer(report: Report): Promise<void> {
  const directory = await emptyDirectory(dataDirectory("transactional-producer"));
  await using kafka = await startKafka(await createSite(directory));
  for (const isLegacy of [false, true]) {
    const cases = transactionalProducerCases({ bootstrapServers: kafka.bootstrap }, isLegacy);
    for (const { title, run } of cases) {
      await report.check(`version ${isLegacy ? 1 : 2}: ${title}`, run);
    }
  }
}
