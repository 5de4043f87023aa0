/** A light producer that measures the time from each scheduled send to its acknowledgment. */
import { Histogram } from "../../histogram.ts";
import { produceFrames, requireProduced } from "./frames.ts";
import { RawConnection } from "./raw_connection.ts";
import { sleepUntil } from "./sleep.ts";
import type { ProbeResult, ProbeSpec } from "./spec.ts";

const US_PER_MS = 1000;

/**
 * Produces until stdin is closed. For each write to stdin, it waits for the requests that are due
 * by then, and prints a `ProbeResult` for the period since the previous one.
 */
export async function probe(spec: ProbeSpec): Promise<void> {
  const [frame] = await produceFrames(spec, 1);
  const connection = await RawConnection.connect(spec.port);
  const startMs = performance.now();
  const dueMs = (request: number) => startMs + request * 1000 / spec.requestsPerSecond;
  const latencies = new Histogram();
  let periodEndMs = Infinity;
  const send = async () => {
    for (let request = 0;; request++) {
      await sleepUntil(dueMs(request));
      await connection.send(frame);
    }
  };
  const receive = async () => {
    for (let request = 0;; request++) {
      requireProduced(await connection.receive());
      latencies.record((performance.now() - dueMs(request)) * US_PER_MS);
      if (dueMs(request + 1) < periodEndMs) continue;
      const result: ProbeResult = {
        count: latencies.count,
        p99Ms: latencies.at(0.99) / US_PER_MS,
        maxMs: latencies.at(1) / US_PER_MS,
      };
      console.log(JSON.stringify(result));
      latencies.reset();
      periodEndMs = Infinity;
    }
  };
  const readCommands = async () => {
    for await (const _ of Deno.stdin.readable) periodEndMs = performance.now();
  };
  await Promise.race([send(), receive(), readCommands()]);
}
