/** Starts another module of this program as a low-priority child process that talks over stdin and stdout. */
import { getPriority, setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import { type Pipe, streamPipe } from "../../lib/ipc/pipe.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { denoFlags } from "../../lib/os/deno_flags.ts";
import { ownExecutable, spawnOwnExecutable } from "../../lib/os/own_executable.ts";
import { writeProcFile } from "../../lib/os/proc_file.ts";
import { scheduleAsBatch } from "../../lib/os/thread_priority.ts";
import { CHILD_OOM_SCORE_ADJUSTMENT } from "./memory_budget.ts";
import { readLines } from "./read_lines.ts";

/** Added to the node's `nice` value. If both are runnable, the node gets three quarters of a core. */
const NICENESS_INCREMENT = 5;
const NICENESS_MAX = 19;

/** What the runtime needs to find modules and to size its heap. Other variables may hold secrets. */
const INHERITED_VARIABLES = new RegExp(
  "^(?:PATH|HOME|TZ|LANG|LC_\\w+|TMPDIR|TE?MP|XDG_CACHE_HOME|SYSTEMROOT|USERPROFILE|LOCALAPPDATA|" +
    "LD_LIBRARY_PATH|DENO_(?:DIR|CERT|TLS_CA_STORE|USE_CGROUPS)|NODE_EXTRA_CA_CERTS|" +
    "NPM_CONFIG_REGISTRY|(?:HTTPS?|NO)_PROXY)$",
  "i",
);

export interface ChildOptions {
  /** The subject of log messages, such as "the service process". */
  readonly name: string;
  readonly entry: URL;
  /** The argument that makes the compiled executable run `entry`. */
  readonly flag: string;
  /** The compiled executable ignores this option, because its flags are fixed. */
  readonly heapMb: number;
  readonly variables?: Readonly<Record<string, string>>;
  readonly logger: LogOutput;
}

export interface Child {
  readonly pipe: Pipe;
  readonly pid: number;
  /** Resolves with the cause once it has stopped. */
  readonly exited: Promise<string>;
  /** Does nothing if it has stopped. */
  kill(): void;
}

/** Headroom costs memory in each of many processes, and only a node's latency justifies it. */
const withoutHeadroom = (v8Flags: string): string =>
  v8Flags.replace(/,--initial-old-space-size=\d+/, "");

/** Returns the arguments for this process's executable, or null if it cannot run the module. */
function processArguments(options: ChildOptions): string[] | null {
  const { entry, heapMb } = options;
  if (entry.protocol !== "file:") return null;
  if (Deno.build.standalone) {
    // The executable of a program that embeds the library would run that program again.
    return Deno.mainModule === new URL("main.js", entry).href ? [options.flag] : null;
  }
  const flags = denoFlags(entry).map((flag) =>
    flag.startsWith("--v8-flags=")
      ? `${withoutHeadroom(flag)},--max-old-space-size=${heapMb}`
      : flag
  );
  return ["run", "--quiet", ...flags, fileURLToPath(entry), options.flag];
}

/** Querying first avoids a permission prompt. */
function maySpawn(): boolean {
  const needed: Deno.PermissionDescriptor[] = [
    { name: "run", command: ownExecutable() },
    { name: "env" },
  ];
  return needed.every((each) => Deno.permissions.querySync(each).state === "granted");
}

/** On Linux it applies to one thread, so it must be set before the process has started others. */
function lowerPriority(pid: number, { name, logger }: ChildOptions): void {
  try {
    if (Deno.permissions.querySync({ name: "sys" }).state !== "granted") return;
    const niceness = Math.min(getPriority() + NICENESS_INCREMENT, NICENESS_MAX);
    if (Deno.build.os !== "linux") return setPriority(pid, niceness);
    // Otherwise the child, woken by a message, would often take the core from the node that sent it.
    if (!scheduleAsBatch(pid, niceness)) throw new Error("SCHED_BATCH failed");
  } catch (error) {
    logger.warn(`failed to lower the priority of ${name}`, { error: String(error) });
  }
}

function raiseOomScore(pid: number, { name, logger }: ChildOptions): void {
  if (Deno.build.os !== "linux") return;
  if (writeProcFile(`/proc/${pid}/oom_score_adj`, String(CHILD_OOM_SCORE_ADJUSTMENT))) return;
  logger.warn(`failed to raise the OOM score of ${name}`, { pid });
}

/** Returns null if this program may not start processes, or cannot run the module. */
export function spawnChild(options: ChildOptions): Child | null {
  const { name, logger, variables } = options;
  const args = maySpawn() ? processArguments(options) : null;
  if (args === null) return null;
  const inherited = Object.entries(Deno.env.toObject())
    .filter(([name]) => INHERITED_VARIABLES.test(name));
  const child = spawnOwnExecutable({
    args,
    env: {
      ...Object.fromEntries(inherited),
      NO_COLOR: "1",
      DENO_NO_UPDATE_CHECK: "1",
      ...variables,
    },
  });
  const { pid } = child;
  lowerPriority(pid, options);
  raiseOomScore(pid, options);
  let isOutOfMemory = false;
  const errors = readLines(child.stderr, (line) => {
    isOutOfMemory ||= line.includes("out of memory");
    if (line.trim() !== "") logger.warn(`${name} wrote to stderr`, { pid, line });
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
