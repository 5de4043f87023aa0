/** Carries errors over the channel, and keeps the classes by which services distinguish them. */
import type { ErrorCodec } from "../../lib/async/calls.ts";
import { BodyAbortedError } from "../../lib/net/body_aborted.ts";
import { ConnectionError } from "../../peers/connection.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import { ReadDeniedError } from "../../services/host/read_denied.ts";

type Encoded =
  | { readonly kind: "readDenied" | "connection" | "text"; readonly message: string }
  | { readonly kind: "kafka"; readonly errorName: ErrorName; readonly detail: string | null }
  | { readonly kind: "bodyAborted"; readonly message: string; readonly status: number }
  | { readonly kind: "other"; readonly name: string; message: string; readonly stack?: string };

function encode(error: unknown): Encoded {
  if (!(error instanceof Error)) return { kind: "text", message: String(error) };
  const { name, message, stack } = error;
  if (error instanceof ReadDeniedError) return { kind: "readDenied", message };
  if (error instanceof ConnectionError) return { kind: "connection", message };
  if (error instanceof KafkaError) {
    return { kind: "kafka", errorName: error.errorName, detail: error.detail };
  }
  if (error instanceof BodyAbortedError) {
    return { kind: "bodyAborted", message, status: error.status };
  }
  return { kind: "other", name, message, stack };
}

function decode(encoded: Encoded): unknown {
  switch (encoded.kind) {
    case "text":
      return encoded.message;
    case "readDenied":
      return new ReadDeniedError(encoded.message);
    case "connection":
      return new ConnectionError(encoded.message);
    case "kafka":
      return new KafkaError(encoded.errorName, encoded.detail ?? undefined);
    case "bodyAborted":
      return new BodyAbortedError(encoded.message, encoded.status);
    case "other":
      return Object.assign(new Error(encoded.message), {
        name: encoded.name,
        stack: encoded.stack,
      });
  }
}

export const SERVICE_ERRORS: ErrorCodec = { encode, decode };
