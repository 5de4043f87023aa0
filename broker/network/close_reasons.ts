/** Why a connection is closed, and how that is logged. */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Client } from "./client.ts";
import { FrameError } from "./frame_reader.ts";

/** The connection has to be closed; the message says why. */
export class CloseConnectionError extends Error {
  override name = "CloseConnectionError";
}

/** Whether clients or networks make this happen; anything else is a mistake of ours. */
function isExpected(error: Error): boolean {
  return error instanceof CloseConnectionError || error instanceof FrameError ||
    Object.hasOwn(Deno.errors, error.name);
}

export function logCloseReason(logger: LogOutput, client: Client, error: unknown): void {
  const details = { client: `${client.host}:${client.port}`, listener: client.listener };
  const failure = error instanceof Error ? error : new Error(String(error));
  if (isExpected(failure)) {
    logger.info("connection closed", { reason: failure.message, ...details });
  } else logger.error("connection failed unexpectedly", { error: failure.stack, ...details });
}
