/** Connects the services to their node: over stdin and stdout, or through a worker's messages. */
import { systemClock } from "../../../lib/async/clock.ts";
import { messagePipe, type MessageTarget, type Pipe, readInPlace } from "../../../lib/ipc/pipe.ts";
import { dieWithParent } from "../../../lib/os/parent_death.ts";
import { lowerThreadPriority } from "../../../lib/os/thread_priority.ts";
import { HTTP_SERVICES } from "../services.ts";
import { serveNode } from "./serve_node.ts";

/** Terminals and service managers send these to both processes, but the node orders the shutdown. */
const IGNORED_SIGNALS: readonly Deno.Signal[] = Deno.build.os === "windows"
  ? ["SIGINT", "SIGBREAK"]
  : ["SIGINT", "SIGTERM", "SIGHUP"];

/** Writes block, so that a response or a log line leaves before the next long computation or a crash. */
function standardPipe(): Pipe {
  return {
    incoming: readInPlace(Deno.stdin.readable),
    write(bytes) {
      try {
        for (let at = 0; at < bytes.length;) at += Deno.stdout.writeSync(bytes.subarray(at));
      } catch (error) {
        if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
        Deno.exit(); // The node has exited.
      }
    },
    close() {},
  };
}

/** Exits when the node closes stdin. */
export async function runServiceProcess(mounts = HTTP_SERVICES): Promise<never> {
  for (const signal of IGNORED_SIGNALS) Deno.addSignalListener(signal, () => {});
  dieWithParent();
  // Output of a library would corrupt the channel.
  console.log = console.info = console.debug = console.error;
  await serveNode(standardPipe(), mounts, systemClock);
  Deno.exit();
}

export async function runServiceWorker(): Promise<void> {
  lowerThreadPriority();
  await serveNode(messagePipe(globalThis as unknown as MessageTarget), HTTP_SERVICES, systemClock);
}
