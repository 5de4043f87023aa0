/** Maps what a plugin throws to the runtime's kinds of failure, and carries errors between threads. */
import * as api from "../../../sdk/connect/classes.ts";
import { DataError, FatalError, RetriableError } from "../../data/errors.ts";

const KINDS = { data: DataError, retriable: RetriableError, fatal: FatalError };
const TEXT_CHARACTERS_MAX = 8 * 1024;

export interface ErrorMessage {
  readonly kind: keyof typeof KINDS;
  readonly message: string;
  readonly stack: string | undefined;
}

function kindOf(error: unknown): ErrorMessage["kind"] {
  if (error instanceof api.BadRecordError || error instanceof DataError) return "data";
  if (error instanceof api.RetriableError || error instanceof RetriableError) return "retriable";
  // Any other error may be a bug, which must not send a whole topic to the dead-letter topic.
  return "fatal";
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return typeof error === "string" ? error : Deno.inspect(error);
  // Deno's advice names a command-line flag, which does not apply to a plugin.
  const message = error.message
    .replace(/, run again with the --allow-(net|read|write|env) flag/, "; allow it in plugin.json")
    .replace(/, run again with the --allow-\w+ flag/, ", which plugins cannot have");
  return error.cause instanceof Error ? `${message}: ${error.cause.message}` : message;
}

export function encodeError(error: unknown, kind = kindOf(error)): ErrorMessage {
  const message = describe(error).slice(0, TEXT_CHARACTERS_MAX);
  if (!(error instanceof Error)) return { kind, message, stack: undefined };
  const frames = String(error.stack).match(/\n {4}at .*/g) ?? [];
  const stack = `${error.name}: ${message}${frames.join("").slice(0, TEXT_CHARACTERS_MAX)}`;
  return { kind, message, stack };
}

export function decodeError({ kind, message, stack }: ErrorMessage): Error {
  const error = new KINDS[kind](message);
  if (stack !== undefined) error.stack = stack;
  return error;
}

export const PLUGIN_ERRORS = { encode: encodeError, decode: decodeError };

export function toConnectError(error: unknown, kind = kindOf(error)): Error {
  return error instanceof KINDS[kind] ? error : decodeError(encodeError(error, kind));
}
