/** The three places where the services can run: a child process, a worker, or the node's own thread. */
import { getPriority, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { getHeapStatistics } from "node:v8";
import { memoryPipes, messagePipe, type Pipe, streamPipe } from "../../../lib/ipc/pipe.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import { denoFlags } from "../../../lib/os/deno_flags.ts";
import { writeProcFile } from "../../../lib/os/proc_file.ts";
import { scheduleAsBatch } from "../../../lib/os/thread_priority.ts";
import type { HttpService } from "../../../services/host.ts";
import { readLines } from "../../local_cluster/child_node.ts";
import { SERVICE_PROCESS_FLAG } from "../protocol.ts";

const ENTRY = new URL("../child/entry.ts", import.meta.url);

/** Added to the node's `nice` value. If both are runnable, the node gets three quarters of a core. */
const NICENESS_INCREMENT = 5;
const NICENESS_MAX = 19;

/** Makes Linux kill the child rather than the node if memory runs out, whichever is larger. */
const OOM_SCORE_ADJUSTMENT = "1000";

/** The share of the node's heap limit, which the runtime derives from the available memory. */
const HEAP_SHARE = 0.5;

/** The services reach the network and the data directories only through the node. */
const WITHHELD_PERMISSIONS = /^--allow-(?:net|write|run)\b/;

/** What the runtime needs to find or download modules. Other variables may hold secrets. */
const INHERITED_VARIABLES = new RegExp(
  "^(?:PATH|HOME|TZ|LANG|LC_\\w+|TMPDIR|TE?MP|XDG_CACHE_HOME|SYSTEMROOT|USERPROFILE|LOCALAPPDATA|" +
    "LD_LIBRARY_PATH|DENO_(?:DIR|CERT|TLS_CA_STORE)|NPM_CONFIG_REGISTRY|(?:HTTPS?|NO)_PROXY)$",
  "i",
);

export interface Launched {
  readonly pipe: Pipe;
  /** Null unless it is a separate process. */
  readonly pid: number | null;
  /** Resolves with the cause once it has stopped. */
  readonly exited: Promise<string>;
  /** Does nothing if it has stopped. */
  kill(): void;
}

/** Returns null if the services cannot run this way in this program. */
export type Launcher = (logger: LogOutput) => Launched | null | Promise<Launched | null>;

/** Returns the arguments of `Deno.execPath()`, or null if it cannot run the module. */
function processArguments(entry: URL, heapMb: number): string[] | null {
  if (entry.protocol !== "file:") return null;
  if (Deno.build.standalone) {
    // The executable of a program that embeds the library would run that program again.
    return Deno.mainModule === new URL("main.js", entry).href ? [SERVICE_PROCESS_FLAG] : null;
  }
  const flags = denoFlags(entry).filter((flag) => !WITHHELD_PERMISSIONS.test(flag))
    .map((flag) =>
      flag.startsWith("--v8-flags=") ? `${flag},--max-old-space-size=${heapMb}` : flag
    );
  return ["run", "--quiet", ...flags, fileURLToPath(entry), SERVICE_PROCESS_FLAG];
}

/** Querying first avoids a permission prompt. */
function maySpawn(): boolean {
  const needed: Deno.PermissionDescriptor[] = [
    { name: "run", command: Deno.execPath() },
    { name: "env" },
  ];
  return needed.every((each) => Deno.permissions.querySync(each).state === "granted");
}

/** On Linux it applies to one thread, so it must be set before the process has started others. */
function lowerPriority(pid: number, logger: LogOutput): void {
  try {
    if (Deno.permissions.querySync({ name: "sys" }).state !== "granted") return;
    const niceness = Math.min(getPriority() + NICENESS_INCREMENT, NICENESS_MAX);
    if (Deno.build.os !== "linux") return setPriority(pid, niceness);
    // Otherwise the child, woken by a message, would often take the core from the node that sent it.
    if (!scheduleAsBatch(pid, niceness)) throw new Error("SCHED_BATCH failed");
  } catch (error) {
    logger.warn("failed to lower the priority of the service process", { error: String(error) });
  }
}

function raiseOomScore(pid: number, logger: LogOutput): void {
  if (Deno.build.os !== "linux") return;
  if (writeProcFile(`/proc/${pid}/oom_score_adj`, OOM_SCORE_ADJUSTMENT)) return;
  logger.warn("failed to raise the OOM score of the service process", { pid });
}

/** `entry` and `heapMb` are for tests. */
export function launchProcess(
  logger: LogOutput,
  entry = ENTRY,
  heapMb = Math.round(getHeapStatistics().heap_size_limit * HEAP_SHARE / 2 ** 20),
): Launched | null {
  const args = maySpawn() ? processArguments(entry, heapMb) : null;
  if (args === null) return null;
  const inherited = Object.entries(Deno.env.toObject())
    .filter(([name]) => INHERITED_VARIABLES.test(name));
  const child = new Deno.Command(Deno.execPath(), {
    args,
    env: { ...Object.fromEntries(inherited), NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" },
    clearEnv: true,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const { pid } = child;
  lowerPriority(pid, logger);
  raiseOomScore(pid, logger);
  let isOutOfMemory = false;
  const errors = readLines(child.stderr, (line) => {
    isOutOfMemory ||= line.includes("out of memory");
    if (line.trim() !== "") logger.warn("the service process wrote to stderr", { pid, line });
  });
  const exited = Promise.all([child.status, errors]).then(([{ code, signal }]) => {
    if (isOutOfMemory) return "it ran out of memory";
    return signal === null ? `it exited with code ${code}` : `it was killed by ${signal}`;
  });
  const kill = () => {
    try {
      child.kill("SIGKILL");
    } catch (error) {
      // The runtime throws a TypeError if the process has already exited.
      if (!(error instanceof TypeError)) throw error;
    }
  };
  return { pipe: streamPipe(child.stdout, child.stdin), pid, exited, kill };
}

/** A worker isolates the node from long computations and uncaught errors, but not from heap exhaustion. */
export function launchWorker(): Launched {
  const worker = new Worker(ENTRY, { type: "module", name: "services" });
  const pipe = messagePipe(worker);
  const { promise: exited, resolve } = Promise.withResolvers<string>();
  const stop = (cause: string) => {
    worker.terminate();
    pipe.close();
    resolve(cause);
  };
  worker.onerror = (event) => {
    event.preventDefault(); // An unhandled worker error would terminate the process.
    stop(event.message);
  };
  return { pipe, pid: null, exited, kill: () => stop("it was terminated") };
}

/** For tests, which supply their own services and clock. */
export async function launchInThread(
  mounts: readonly HttpService[],
  clock: Clock,
): Promise<Launched> {
  const { serveNode } = await import("../child/serve_node.ts");
  const [pipe, childEnd] = memoryPipes();
  const exited = serveNode(childEnd, mounts, clock).then(() => "it was closed", String);
  return { pipe, pid: null, exited, kill: () => pipe.close() };
}
