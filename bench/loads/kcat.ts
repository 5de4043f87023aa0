/** Runs kcat, the command-line client built on librdkafka. */
import { mustRun, outputOf } from "../../tests/support/processes/run.ts";
import type { Broker } from "../brokers/broker.ts";
import { lastMatch } from "../programs.ts";

/** Produces each line of a file to partition 0. */
export async function kcatProduce(broker: Broker, topic: string, path: string): Promise<void> {
  await mustRun(["kcat", "-P", "-b", broker.address, "-t", topic, "-p", "0", "-l", path]);
}

/** Consumes all of partition 0 and discards the output. Returns the elapsed milliseconds. */
export async function kcatConsume(
  broker: Broker,
  topic: string,
  ...options: string[]
): Promise<number> {
  const startMs = performance.now();
  await mustRun([
    "sh",
    "-c",
    'exec kcat -C -p 0 -o beginning -e -q -b "$0" -t "$@" >/dev/null',
    broker.address,
    topic,
    ...options,
  ]);
  return performance.now() - startMs;
}

export async function kcatVersion(): Promise<string> {
  const text = await outputOf(["kcat", "-V"]);
  return lastMatch("kcat", text, /Version ([\d.]+) \(.*librdkafka ([\d.]+)/g).slice(1)
    .join(" with librdkafka ");
}
