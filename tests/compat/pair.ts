/** A new Kafka broker and a new Takhin node whose configurations differ only in paths and ports. */
import { joinPath } from "../../lib/fs/files.ts";
import { createSite } from "../support/processes/node_site.ts";
import { type RunningNode, startKafka } from "../support/processes/running_node.ts";
import { dataDirectory, emptyDirectory } from "./paths.ts";
import { startBrokerUnderTest } from "./tested_broker.ts";

export interface Pair {
  readonly kafka: RunningNode;
  readonly takhin: RunningNode;
}

/** Starts both brokers, calls `run`, and shuts them down gracefully. */
export async function withPair(
  name: string,
  run: (pair: Pair) => Promise<void>,
  configs: Readonly<Record<string, string>> = {},
  directories = 1,
): Promise<Pair> {
  const directory = await emptyDirectory(dataDirectory(name));
  const site = (name: string) => createSite(joinPath(directory, name), configs, directories);
  await using kafka = await startKafka(await site("kafka"));
  await using takhin = await startBrokerUnderTest(await site("takhin"));
  await run({ kafka, takhin });
  await takhin.stop();
  await kafka.stop();
  return { kafka, takhin };
}
