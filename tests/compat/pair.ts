/** Two brokers beside each other, fresh, with the same configuration but for folders and ports. */
import { joinPath } from "../../lib/fs/files.ts";
import { makeSite, type RunningNode, startKafka } from "./nodes.ts";
import { dataFolder, emptyFolder } from "./paths.ts";
import { startSubject } from "./subject.ts";

export interface Pair {
  readonly kafka: RunningNode;
  readonly takhin: RunningNode;
}

/** Starts both, runs something with them, and stops them in order. */
export async function withPair(
  name: string,
  run: (pair: Pair) => Promise<void>,
  configs: Readonly<Record<string, string>> = {},
  directories = 1,
): Promise<Pair> {
  const folder = await emptyFolder(dataFolder(name));
  const site = (name: string) => makeSite(joinPath(folder, name), configs, directories);
  await using kafka = await startKafka(await site("kafka"));
  await using takhin = await startSubject(await site("takhin"));
  await run({ kafka, takhin });
  await takhin.stop();
  await kafka.stop();
  return { kafka, takhin };
}
