/** The node and the applications that `record.ts` runs on a release, and `state_test.ts` resumes. */
import { pathToFileURL } from "node:url";
import { runWith } from "../../../cli/testing/run.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";
import type { Broker } from "../../../server/broker.ts";
import { startNode } from "../../../server/start_node.ts";
import { POLL } from "../../support/connect/connect_api.ts";
import { FAST_START, fileSink, fileSource } from "../../support/connect/connect_node.ts";
import type { TemporaryDirectory } from "../../support/temporary_directory.ts";

/** The values of the tiered topic `events`. */
export const EVENTS: readonly string[] = Array.from({ length: 1000 }, (_, n) => `event ${n}`);

/** The lines that the release's connectors and streams application have processed. */
export const WORDS: readonly string[] = ["apple", "pear", "apple"];

/** The paths are relative, so the stored configs and offsets are valid in any directory. */
export const CONNECTORS = {
  source: fileSource("in.txt", "words"),
  sink: fileSink("out.txt", "words"),
} as const;

export function startScenarioNode(directory: TemporaryDirectory): Promise<Broker> {
  return startNode({
    config: {
      ...FAST_START,
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.join("data"),
      // The recorded state must not expire as it ages.
      "log.retention.ms": "-1",
      "offsets.retention.minutes": `${2 ** 31 - 1}`,
      "log.initial.task.delay.ms": "0",
      "log.retention.check.interval.ms": "200",
      "remote.log.manager.task.interval.ms": "200",
      "remote.log.storage.system.enable": "true",
      "share.coordinator.state.topic.num.partitions": "1",
      "takhin.remote.url": pathToFileURL(directory.join("bucket")).href,
      "takhin.connect.file.dirs": directory.join("files"),
      "takhin.http.address": "127.0.0.1:0",
      "takhin.connect.address": "",
      "takhin.registry.address": "",
      "takhin.proxy.address": "",
    },
  });
}

/** Runs a command that must succeed with the profiles in the directory, and returns its output. */
export async function runWithProfiles(
  directory: TemporaryDirectory,
  command: string,
): Promise<string> {
  const environment = { XDG_CONFIG_HOME: directory.join("config") };
  const { code, out, err } = await runWith({ environment }, ...command.split(" "));
  assertEquals(code, 0, `takhin ${command}: ${err}`);
  return out;
}

/** Waits until the records of `events` before the offset exist only in the object store. */
export function waitForEviction(directory: TemporaryDirectory, offset: number): Promise<void> {
  const isEvicted = () =>
    [...Deno.readDirSync(directory.join("data/events-0"))]
      .every(({ name }) => !name.endsWith(".log") || parseInt(name, 10) >= offset);
  return waitUntil(isEvicted, `the eviction of the local segments before offset ${offset}`, POLL);
}

/** Writes values such as `apple 2` to `counts`, by way of a repartition topic and a changelog. */
export function wordCount(): Topology {
  const topology = new Topology("word-count");
  topology.stream(topic("words", codec.string, codec.string))
    .keyBy("by-word", (word) => word, codec.string, codec.string)
    .count("counts")
    .toStream()
    .map((count, word) => `${word} ${count}`)
    .to(topic("counts", codec.string, codec.string));
  return topology;
}
