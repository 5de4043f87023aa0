/**
 * A node that measures its event loop delay with a 1 ms timer. Takes the data directory as its
 * argument and prints its address. Whenever it receives a line on stdin, it prints the measurements
 * since the previous report as JSON.
 */
import { startBroker } from "../../server/start_broker.ts";
import { createLogOutput } from "../../lib/logging/log_output.ts";

const TICK_MS = 1;
const RSS_SAMPLE_INTERVAL_MS = 20;

const [dataDirectory] = Deno.args;
const encoder = new TextEncoder();
const printJson = (message: object) =>
  void Deno.stdout.writeSync(encoder.encode(`${JSON.stringify(message)}\n`));

let delays: number[] = [];
let residentBytesMax = 0;

function tick(): void {
  const startMs = performance.now();
  setTimeout(() => {
    delays.push(Math.max(0, performance.now() - startMs - TICK_MS));
    tick();
  }, TICK_MS);
}

function report(): void {
  const sorted = delays.sort((a, b) => a - b);
  const quantile = (fraction: number) =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * fraction))];
  printJson({
    kind: "loop",
    samples: sorted.length,
    p50: quantile(0.5),
    p99: quantile(0.99),
    p999: quantile(0.999),
    max: sorted.at(-1),
    residentBytesMax,
  });
  delays = [];
  residentBytesMax = 0;
}

const write = (line: string) => void Deno.stdout.writeSync(encoder.encode(line));
const broker = await startBroker({
  config: {
    "listeners": "PLAINTEXT://127.0.0.1:0",
    "log.dirs": dataDirectory,
    "log.cleaner.backoff.ms": "1000000000",
  },
  logger: createLogOutput({ level: "info", format: "json", write }),
});
const [{ host, port }] = broker.listeners;
printJson({ kind: "ready", address: `${host}:${port}` });
tick();
setInterval(() => {
  residentBytesMax = Math.max(residentBytesMax, Deno.memoryUsage().rss);
}, RSS_SAMPLE_INTERVAL_MS);
for await (const _ of Deno.stdin.readable) report();
await broker.close();
Deno.exit(0);
