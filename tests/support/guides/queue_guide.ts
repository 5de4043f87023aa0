/** The example program of docs/develop/queues.md, and what the guide promises about it. */
import { ClusterClient } from "../../../client/cluster.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";

const GUIDE = new URL("../../../docs/develop/queues.md", import.meta.url);

/** The lines that the example prints, in order. */
export const EXAMPLE_OUTPUT = [
  "sent to ada@example.org on attempt 1",
  "sent to busy@example.org on attempt 3",
];

export const EXAMPLE_DEAD_LETTER = '{"to":"nobody"}';

/** Returns the example with another broker address, and with `topic` instead of `emails`. */
export async function queueExample(bootstrapServers: string, topic = "emails"): Promise<string> {
  const source = (await Deno.readTextFile(GUIDE)).split("```js\n")[1].split("```")[0];
  return source.replace("127.0.0.1:9092", bootstrapServers).replaceAll("emails", topic);
}

/** Waits until a topic has records, and returns their values. */
export async function awaitValues(bootstrapServers: string, topic: string): Promise<string[]> {
  using cluster = new ClusterClient({ bootstrapServers });
  return await waitFor(async () => {
    const fetched = await cluster.withRetries(() =>
      fetchBatches(cluster, topic, new Map([[0, 0]]))
    );
    const records = [...batchesOf(fetched.get(0)!.bytes)].flatMap((batch) => readRecords(batch));
    if (records.length === 0) return null;
    return records.map(({ value }) => new TextDecoder().decode(value ?? undefined));
  }, `records in ${topic}`);
}
