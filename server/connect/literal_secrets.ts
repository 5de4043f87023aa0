/** Finds the credentials that a config contains literally, because a server may echo them in an error. */
import { unescape } from "node:querystring";
import type { RawConfig } from "../../connect/config/config_def.ts";

const SECRET_KEY =
  /(?:password|passphrase|secret|token|authorization|user\.info|(?:access|api|secret|private|ssl|keystore)[._]?key)$/i;
const URL_SECRET =
  /\/\/[^/:@]*:([^/@]+)@|[?&;]\w{0,16}(?:password|token|secret|key|sig)=([^&;]+)/gi;

/** Each secret adds a pass over every message. */
const SECRETS_MAX = 100;
/** Hiding a header value such as `true` would only garble messages. */
const HEADER_LENGTH_MIN = 8;

/** A server may quote the credential without its scheme or username. */
function withLastField(value: string): string[] {
  return [value, value.slice(Math.max(value.lastIndexOf(" "), value.indexOf(":")) + 1)];
}

function secretsOf(key: string, value: string): string[] {
  if (/(?:authorization|user\.info)$/i.test(key)) return withLastField(value);
  if (SECRET_KEY.test(key)) return [value];
  if (key.includes("request.header.") || key === "http.headers.additional" || key === "headers") {
    return value.split(/[,|]/, SECRETS_MAX).map((header) => withLastField(header.trim())[1])
      .filter(({ length }) => length >= HEADER_LENGTH_MIN);
  }
  if (!/ur[il]$/i.test(key)) return [];
  return [...value.matchAll(URL_SECRET).take(SECRETS_MAX)].map((match) => match[1] ?? match[2])
    .flatMap((encoded) => [encoded, unescape(encoded)]);
}

export function literalSecrets(config: RawConfig): string[] {
  const all = Object.entries(config).values().flatMap(([key, text]) => secretsOf(key, text.trim()));
  return [...all.take(SECRETS_MAX)];
}
