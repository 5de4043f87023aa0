/** Runs kcat, the command-line client built on librdkafka. */
import { mustRun, outputOf } from "../../tests/support/processes/run.ts";
import type { Broker } from "../brokers/broker.ts";
import { lastMatch } from "../programs.ts";

/** Consumes all of partition 0 and discards the output. Returns the elapsed milliseconds. */
export async function kcatConsume(broker: Broker, topic: string): Promise<number> {
  const startMs = performance.now();
  await mustRun([
    "sh",
    "-c",
    'exec kcat -C -b "$0" -t "$1" -p 0 -o beginning -e -q >/dev/null',
    broker.address,
    topic,
  ]);
  return performance.now() - startMs;
}

export async function kcatVersion(): Promise<string> {
  const text = await outputOf(["kcat", "-V"]);
  return lastMatch("kcat", text, /Version ([\d.]+) \(.*librdkafka ([\d.]+)/g).slice(1)
    .join(" with librdkafka ");
}
