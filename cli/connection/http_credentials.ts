/** Credentials for commands that call a node's HTTP API. */
import { ArgumentError, type Arguments, type Options } from "../../lib/text/args.ts";
import type { HttpRequest } from "../../lib/net/http_client.ts";
import type { Profile } from "../profiles/profile.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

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

/** Reads a small text file. Throws `ArgumentError`, prefixed with the option or key that names it. */
export function readOptionFile(option: string, path: string): string {
  try {
    return decodeTextLeniently(Deno.readFileSync(path)).trim();
  } catch (error) {
    throw new ArgumentError(`${option}: ${(error as Error).message}`);
  }
}

/** Returns the key in `--api-key-file`, if the option is set. */
export function readApiKey(args: Arguments): string | undefined {
  const path = args.text("api-key-file");
  const key = path === undefined ? undefined : readOptionFile("--api-key-file", path);
  // The runtime's error for an invalid header would print the key.
  if (key !== undefined && /[^\x21-\x7e]/.test(key)) {
    throw new ArgumentError("--api-key-file: the file must contain the key and nothing else");
  }
  return key;
}

/**
 * The parts of a request that authenticate the command and the node to each other. The options
 * override the profile.
 */
export function httpCredentials(args: Arguments, profile?: Profile): HttpRequest {
  const key = readApiKey(args) ?? profile?.http.apiKey;
  const caFile = args.text("ca-file") ?? profile?.http.caFile;
  const origin = caFile === args.text("ca-file") ? "--ca-file" : `profile ${profile?.name}`;
  return {
    headers: key === undefined ? {} : { authorization: `Bearer ${key}` },
    truststore: caFile === undefined ? null : readOptionFile(origin, caFile),
    bodyBytesMax: RESPONSE_BYTES_MAX,
  };
}
