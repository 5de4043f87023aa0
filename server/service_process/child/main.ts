/** Connects the services to their node: over stdin and stdout, or through a worker's messages. */
import { systemClock } from "../../../lib/async/clock.ts";
import { attachToParent } from "../../../lib/ipc/parent_pipe.ts";
import { messagePipe, type MessageTarget } from "../../../lib/ipc/pipe.ts";
import { lowerThreadPriority } from "../../../lib/os/thread_priority.ts";
import { HTTP_SERVICES } from "../services.ts";
import { serveNode } from "./serve_node.ts";

/** Exits when the node closes stdin. */
export async function runServiceProcess(mounts = HTTP_SERVICES): Promise<never> {
  await serveNode(attachToParent(), mounts, systemClock);
  Deno.exit();
}

export async function runServiceWorker(): Promise<void> {
  lowerThreadPriority();
  await serveNode(messagePipe(globalThis as unknown as MessageTarget), HTTP_SERVICES, systemClock);
}
