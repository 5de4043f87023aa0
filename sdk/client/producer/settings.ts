/** The producer's validated options and its bounds. */
import type { CompressionId } from "../../../protocol/records/compression/codecs.ts";
import { parseCompression } from "../../runtime/compression.ts";
import { toMilliseconds } from "../../runtime/duration.ts";
import { requireNotBlank } from "../../runtime/options.ts";
import type { ProducerOptions } from "../api.d.ts";
import { ClientError, detailsOf } from "../errors.ts";

export const PRODUCER_OPTIONS = [
  "compression",
  "linger",
  "bufferBytes",
  "transactionalId",
  "transactionTimeout",
] as const;

const DEFAULT_BUFFER_BYTES = 32 * 1024 * 1024;

/** Each call that waits for the buffer retains the caller's records. */
export const WAITING_CALLS_MAX = 250_000;

/** The limit of a timer, and of a timeout in the protocol. */
export const TIMEOUT_MS_MAX = 0x7fffffff;

export interface Settings {
  readonly compression: CompressionId;
  readonly lingerMs: number;
  readonly bufferBytes: number;
  readonly transactionalId: string | undefined;
  readonly transactionTimeoutMs: number;
}

export function settingsOf(options: ProducerOptions, timeoutMs: number): Settings {
  const { bufferBytes = DEFAULT_BUFFER_BYTES, transactionalId, transactionTimeout } = options;
  if (!Number.isSafeInteger(bufferBytes) || bufferBytes < 1) {
    throw new RangeError(`Invalid bufferBytes ${bufferBytes}: use a positive integer`);
  }
  const lingerMs = toMilliseconds("linger", options.linger ?? 0);
  if (lingerMs >= timeoutMs) {
    throw new RangeError(`linger (${lingerMs} ms) must be less than timeout (${timeoutMs} ms)`);
  }
  if (transactionalId === undefined) {
    if (transactionTimeout !== undefined) {
      throw new TypeError("transactionTimeout requires transactionalId");
    }
  } else if (typeof requireNotBlank("transactionalId", transactionalId) !== "string") {
    throw new TypeError("transactionalId must be a string");
  }
  const transactionTimeoutMs = toMilliseconds("transactionTimeout", transactionTimeout ?? "1m", 1);
  if (transactionTimeoutMs > TIMEOUT_MS_MAX) {
    throw new RangeError(`transactionTimeout must be at most ${TIMEOUT_MS_MAX} ms`);
  }
  const compression = parseCompression(options.compression);
  return { compression, lingerMs, bufferBytes, transactionalId, transactionTimeoutMs };
}

export function requireWaitingCapacity(waitingCount: number): void {
  if (waitingCount < WAITING_CALLS_MAX) return;
  const message =
    `${WAITING_CALLS_MAX} calls already wait for the buffer: await send() or ready() in your loop`;
  throw new ClientError("BUFFER_FULL", message, detailsOf("failed", true, undefined));
}
