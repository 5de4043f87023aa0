/** Measures how much the schema registry, the REST proxy and the console delay a Kafka producer. */
import { sleep } from "../../tests/support/sleep.ts";
import { PROBE_NOTE, ProducerProbe } from "../loads/producer_probe.ts";
import { type Part, scaled, scaledSeconds, selectedLoads } from "../parts/part.ts";
import { atMost, type Figure, inEveryRound, Results } from "../results.ts";
import { HEAVY_LOADS, longHistories } from "./heavy_requests.ts";
import { withHttpNodes } from "./http_node.ts";
import { versionTag, writeVersions } from "./schema_texts.ts";

/**
 * The duration of each baseline, and the minimum duration of each workload. At 2,500 samples, one
 * garbage collection does not decide the p99.
 */
const SECONDS = 5;
/** Higher than the number of any stored version. */
const FIRST_TAG = 1_000_000;

const BASELINE: Figure = { name: "p99 alone", unit: "ms", digits: 2 };
const RATIO = { unit: "x", digits: 2, target: atMost(2) };
const LONGEST = { unit: "ms", target: inEveryRound(atMost(100)) };

export const isolation: Part = async (context) => {
  const periodMs = scaledSeconds(context, SECONDS) * 1000;
  const scale = (count: number) => scaled(context, count);
  const results = new Results(
    "Producer latency during HTTP requests",
    `Each workload repeats without a pause for at least ${periodMs / 1000} s. The producer's p99 ` +
      `is divided by its p99 alone in the ${periodMs / 1000} s before. The first four workloads ` +
      'alternate between Avro, JSON Schema and Protobuf. "First record" registers a JSON schema ' +
      `and produces with it through the proxy. ${PROBE_NOTE}`,
  );
  const histories = longHistories(scale);
  let tag = FIRST_TAG;
  await withHttpNodes(context, async (node, broker) => {
    await writeVersions(node.broker, histories);
    await using probe = await ProducerProbe.start(node.broker);
    // Starting the services is not part of any workload.
    for (const path of ["/registry/subjects", "/proxy/v3/clusters"]) await node.request(path);
    for (const { name, prepare } of selectedLoads(context, HEAVY_LOADS)) {
      const step = await prepare(node, scale);
      const alone = await probe.during(() => sleep(periodMs));
      const { p99Ms, maxMs } = await probe.during(async () => {
        const endMs = performance.now() + periodMs;
        do await step(versionTag(tag++)); while (performance.now() < endMs);
      });
      results.record(BASELINE, broker, alone.p99Ms);
      results.record({ ...BASELINE, name: `${name}: p99` }, broker, p99Ms);
      results.record({ name: `${name}: p99 / alone`, ...RATIO }, broker, p99Ms / alone.p99Ms);
      results.record({ name: `${name}: max`, ...LONGEST }, broker, maxMs);
    }
  });
  return results;
};
