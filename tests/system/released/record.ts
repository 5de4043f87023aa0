/**
 * Records the names, published types and state of this checkout. At a release, run:
 *
 *     deno run -A tests/system/released/record.ts tests/testdata/released/COMMIT
 */
import { readdirSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import { produceValues } from "../../support/client/topic_contents.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { appendLines, waitForLines, waitForValues } from "../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { listPublicNames } from "./public_names.ts";
import {
  CONNECTORS,
  EVENTS,
  runWithProfiles,
  startScenarioNode,
  waitForEviction,
  wordCount,
  WORDS,
} from "./state_scenario.ts";
import { readPublishedTypes } from "./types/published_types.ts";

/** Leaves jobs 1 and 3 accepted, job 2 released after one delivery, and jobs 4 and 5 undelivered. */
async function writeShareGroupState(bootstrapServers: string): Promise<void> {
  const queue = new Queue<number>("jobs", { bootstrapServers });
  await queue.setup({ deliveryLimit: 3, backoffMs: 200, deadLetterTopic: "dlq.jobs" });
  for (const job of [1, 2, 3]) await queue.add(job);
  let completed = 0;
  const failed: (number | undefined)[] = [];
  const worker = queue.work(async ({ data, signal }) => {
    if (data === 2) await new Promise((_, reject) => signal.onabort = () => reject(signal.reason));
  }, {
    concurrency: 3,
    onCompleted: () => completed++,
    onError: (_, job) => failed.push(job?.offset),
  });
  await waitUntil(() => completed === 2);
  await worker.stop({ timeoutMs: 0 });
  for (const job of [4, 5]) await queue.add(job);
  await queue.close();
  assertEquals(failed, [1], "only job 2 loses its lock");
}

async function writeState(directory: TemporaryDirectory): Promise<void> {
  await Deno.mkdir(directory.join("files"));
  await using node = await startScenarioNode(directory);
  using client = node.serviceHost.internalClient("test");
  const { bootstrapServers } = node;
  await runWithProfiles(directory, `profile create saved -b ${bootstrapServers} --use`);

  const tiered = "--config=remote.storage.enable=true --config=local.retention.ms=1000";
  await runWithProfiles(directory, `topic create events --profile saved ${tiered}`);
  await produceValues(client, "events", EVENTS);
  await waitForEviction(directory, EVENTS.length);

  await writeShareGroupState(bootstrapServers);

  await runWithProfiles(directory, "topic create words --profile saved");
  await appendLines(directory.join("files/in.txt"), ...WORDS);
  const api = new ConnectApi(`${node.httpUrl}/connect`);
  for (const [name, config] of Object.entries(CONNECTORS)) await api.put(name, config);
  await waitForLines(directory.join("files/out.txt"), ({ length }) => length === WORDS.length);

  await using _application = await wordCount().start({ bootstrapServers });
  await waitForValues(client, "counts", WORDS.length);
}

/** Returns each file's contents in Base64, by path. Object keys are too long for a tar header. */
async function recordState(): Promise<Record<string, string>> {
  await using directory = await TemporaryDirectory.create();
  await writeState(directory);
  return Object.fromEntries(
    readdirSync(directory.path, { recursive: true, encoding: "utf8" }).sort()
      // An evicted segment awaits deletion under this suffix.
      .filter((path) => !path.endsWith(".deleted"))
      .filter((path) => Deno.statSync(directory.join(path)).isFile)
      .map((path) => [path, Deno.readFileSync(directory.join(path)).toBase64()]),
  );
}

if (import.meta.main) {
  if (Deno.args.length !== 1) throw new Error("Usage: record.ts OUTPUT_DIRECTORY");
  const [output] = Deno.args;
  const files = {
    "surface.txt.gz": (await listPublicNames()).join("\n"),
    "types.json.gz": JSON.stringify(readPublishedTypes()),
    "state.json.gz": JSON.stringify(await recordState()),
  };
  await Deno.mkdir(output, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    // A recording must never be replaced by that of a later commit.
    await Deno.writeFile(`${output}/${name}`, gzipSync(`${text}\n`), { createNew: true });
  }
}
