/** The worker of `latency_probe.ts`: asks, and notes how long each answer took. */
import { parseAddress } from "../../../client/cluster.ts";
import { ClientConnection } from "../../../peers/connection.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import type { Answers } from "./latency_probe.ts";

/** First the address, which is answered once the node answers, then any number of questions. */
export type ToProbe = { readonly address: string } | "answers";
export type FromProbe = Answers | { readonly failure: string };

const PERIOD_MS = 50;
/** Kafka and Takhin both have it. */
const METADATA_VERSION = 12;
/** The longest that anybody waits for an answer, in milliseconds. */
const ANSWER_MS_MAX = 120_000;

const scope = globalThis as unknown as {
  onmessage: ((event: MessageEvent<ToProbe>) => void) | null;
  postMessage(message: FromProbe): void;
};

const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

let count = 0;
let durationsMs: number[] = [];
let isWanted = false;

function tell(): void {
  isWanted = false;
  const sorted = durationsMs.sort((a, b) => a - b);
  scope.postMessage({
    count,
    medianMs: sorted[sorted.length >> 1] ?? 0,
    longestMs: sorted.at(-1) ?? 0,
  });
  count = 0;
  durationsMs = [];
}

async function ask(connection: ClientConnection): Promise<void> {
  const askedMs = performance.now();
  // No topics: the answer is as short on a node that has many.
  await connection.request(Metadata, METADATA_VERSION, { topics: [] });
  const tookMs = performance.now() - askedMs;
  count++;
  for (let laterMs = 0; laterMs < tookMs; laterMs += PERIOD_MS) durationsMs.push(tookMs - laterMs);
}

async function probe(address: string): Promise<never> {
  const options = { ...parseAddress(address), clientId: "probe", requestTimeoutMs: ANSWER_MS_MAX };
  const connection = await ClientConnection.connect(options);
  await ask(connection);
  tell();
  for (let dueMs = performance.now() + PERIOD_MS;; dueMs += PERIOD_MS) {
    const restMs = dueMs - performance.now();
    if (restMs > 0) await sleep(restMs);
    else dueMs -= restMs;
    await ask(connection);
    if (isWanted) tell();
  }
}

const fail = (error: unknown) =>
  scope.postMessage({ failure: error instanceof Error ? error.message : String(error) });

scope.onmessage = ({ data }) => {
  if (data === "answers") isWanted = true;
  else probe(data.address).catch(fail);
};
