/** The worker of `latency_probe.ts`: sends requests and records their latencies. */
import { parseAddress } from "../../../client/cluster.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import type { LatencyStats } from "./latency_probe.ts";

/**
 * The first message is the address, which is acknowledged after the node's first response. Later
 * messages request statistics.
 */
export type ToProbe = { readonly address: string } | "stats";
export type FromProbe = LatencyStats | { readonly failure: string };

const PERIOD_MS = 50;
/** Both Kafka and Takhin support this version. */
const METADATA_VERSION = 12;
/** The request timeout, in milliseconds. */
const RESPONSE_MS_MAX = 120_000;

const scope = globalThis as unknown as {
  onmessage: ((event: MessageEvent<ToProbe>) => void) | null;
  postMessage(message: FromProbe): void;
};

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

let count = 0;
let durationsMs: number[] = [];
let isReportRequested = false;

function report(): void {
  isReportRequested = false;
  const sorted = durationsMs.sort((a, b) => a - b);
  scope.postMessage({
    count,
    medianMs: sorted[sorted.length >> 1] ?? 0,
    longestMs: sorted.at(-1) ?? 0,
  });
  count = 0;
  durationsMs = [];
}

async function measure(connection: ClientConnection): Promise<void> {
  const sentMs = performance.now();
  // Without topics, the response size does not depend on the number of topics.
  await connection.request(Metadata, METADATA_VERSION, { topics: [] });
  const latencyMs = performance.now() - sentMs;
  count++;
  for (let laterMs = 0; laterMs < latencyMs; laterMs += PERIOD_MS) {
    durationsMs.push(latencyMs - laterMs);
  }
}

async function probe(address: string): Promise<never> {
  const options = {
    ...parseAddress(address),
    clientId: "probe",
    requestTimeoutMs: RESPONSE_MS_MAX,
  };
  const connection = await ClientConnection.connect(options);
  await measure(connection);
  report();
  for (let dueMs = performance.now() + PERIOD_MS;; dueMs += PERIOD_MS) {
    const delayMs = dueMs - performance.now();
    if (delayMs > 0) await sleep(delayMs);
    else dueMs -= delayMs;
    await measure(connection);
    if (isReportRequested) report();
  }
}

const fail = (error: unknown) =>
  scope.postMessage({ failure: error instanceof Error ? error.message : String(error) });

scope.onmessage = ({ data }) => {
  if (data === "stats") isReportRequested = true;
  else probe(data.address).catch(fail);
};
