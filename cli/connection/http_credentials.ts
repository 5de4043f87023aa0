/** Credentials for commands that call a node's HTTP API. */
import { ArgumentError, type Arguments, type Options } from "../../lib/text/args.ts";
import type { HttpRequest } from "../../lib/net/http_client.ts";

/** Enough for the metrics of a node with very many partitions. */
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;

export const HTTP_AUTH_OPTIONS = {
  "api-key-file": {
    value: "FILE",
    summary: "File with an API key, if the node requires authentication",
  },
  "ca-file": {
    value: "FILE",
    summary: "CA certificates (PEM) for https:// (default: public CAs)",
  },
} as const satisfies Options;

/** Converts an address to a URL. The scheme defaults to `http://`. */
export const httpUrl = (address: string) =>
  /^https?:/.test(address) ? address : `http://${address}`;

function readOption(args: Arguments, option: keyof typeof HTTP_AUTH_OPTIONS): string | null {
  const path = args.text(option);
  try {
    return path === undefined ? null : Deno.readTextFileSync(path).trim();
  } catch (error) {
    throw new ArgumentError(`--${option}: ${(error as Error).message}`);
  }
}

/** The parts of a request that authenticate the command and the node to each other. */
export function httpCredentials(args: Arguments): HttpRequest {
  const key = readOption(args, "api-key-file");
  // The runtime's error for an invalid header would print the key.
  if (key !== null && /[^\x21-\x7e]/.test(key)) {
    throw new ArgumentError("--api-key-file: the file must contain the key and nothing else");
  }
  return {
    headers: key === null ? {} : { authorization: `Bearer ${key}` },
    truststore: readOption(args, "ca-file"),
    bodyBytesMax: RESPONSE_BYTES_MAX,
  };
}
