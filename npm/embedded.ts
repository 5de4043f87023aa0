/**
 * The Deno child process that runs a broker or a cluster for a Node or Bun program (see
 * `npm/mod.js`).
 */
import { systemClock } from "../lib/async/clock.ts";
import { LineQueue } from "../lib/logging/line_queue.ts";
import { fitHeapToContainer } from "../lib/os/heap_limit.ts";
import { parsePlainJson } from "../lib/text/plain_json.ts";
import { startBroker, startCluster } from "../mod.ts";
import type { Failure, Message, NodeRequest, StartRequest } from "./messages.ts";

fitHeapToContainer();

/** The parent does not read while it runs synchronous code, which may be a client of this broker. */
const output = new LineQueue({
  write: (bytes) => Deno.stdout.write(bytes),
  clock: systemClock,
  onFailure() {
    // The parent has exited. Stdin closes too, which triggers the shutdown.
  },
  onResumed(lines) {
    const message = "dropped log lines because their target was stalled or failed";
    send({ kind: "log", level: "warn", message, fields: { lines } });
  },
});

function send(message: Message): void {
  output.add(`${JSON.stringify(message)}\n`, message.kind !== "log");
}

const failureOf = (error: unknown): Failure =>
  error instanceof Error
    ? { name: error.name, message: error.message }
    : { name: "Error", message: String(error) };

/** Yields the lines of stdin. A final line without a newline is dropped. */
async function* readLines(): AsyncGenerator<string> {
  let rest = "";
  for await (const text of Deno.stdin.readable.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
}

/**
 * A terminal sends Ctrl-C to both processes. Ignore it, so that the parent decides whether to shut
 * down.
 */
function leaveSignalsToParent(): void {
  Deno.addSignalListener("SIGINT", () => {});
}

function loggerFor(logLevel: StartRequest["logLevel"]) {
  const levels = ["debug", "info", "warn", "error"] as const;
  const enabledLevels = logLevel === "silent" ? [] : levels.slice(levels.indexOf(logLevel));
  const logAt =
    (level: typeof levels[number]) =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}) => {
      if (enabledLevels.includes(level)) send({ kind: "log", level, message, fields });
    };
  return {
    level: logLevel,
    droppedLines: () => output.droppedLines,
    debug: logAt("debug"),
    info: logAt("info"),
    warn: logAt("warn"),
    error: logAt("error"),
  };
}

async function runBroker(
  { config, temporary, logLevel }: StartRequest,
  lines: AsyncGenerator<string>,
): Promise<void> {
  const stop = new AbortController();
  const inputClosed = lines.next().then(() => stop.abort());
  const logger = loggerFor(logLevel);
  const broker = await startBroker({ config, temporary, signal: stop.signal, logger });
  const { bootstrapServers, boundAddresses, clusterId, listeners, nodeId } = broker;
  send({
    kind: "started",
    broker: { bootstrapServers, boundAddresses, clusterId, listeners, nodeId },
  });
  const failure = await Promise.race([inputClosed, broker.ended]);
  if (failure instanceof Error) throw failure;
  await broker.close();
}

async function runCluster(
  { nodes, config, logLevel }: StartRequest,
  lines: AsyncGenerator<string>,
): Promise<void> {
  await using cluster = await startCluster({ nodes, config, logger: loggerFor(logLevel) });
  const { bootstrapServers, clusterId, nodeIds } = cluster;
  send({ kind: "cluster started", cluster: { bootstrapServers, clusterId, nodeIds } });
  const serve = async ({ id, action, nodeId }: NodeRequest) => {
    const error = await cluster[action](nodeId).then(() => null, failureOf);
    send({ kind: "done", id, running: cluster.running, error });
  };
  for await (const line of lines) void serve(parsePlainJson(line));
}

leaveSignalsToParent();
const lines = readLines();
const { value: first, done } = await lines.next();
if (!done) {
  try {
    const request: StartRequest = parsePlainJson(first);
    await (request.nodes === undefined ? runBroker : runCluster)(request, lines);
    send({ kind: "closed" });
  } catch (error) {
    send({ kind: "failed", error: failureOf(error) });
  }
}
await output.drained();
Deno.exit();
