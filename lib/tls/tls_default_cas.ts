/** The CAs that a client trusts if it has no truststore. */
import { getCACertificates } from "node:tls";

let cached: string | undefined;

/**
 * Returns the default CAs as PEM: the runtime's list, which honors `DENO_TLS_CA_STORE` and
 * `NODE_EXTRA_CA_CERTS`, and the file in `DENO_CERT`.
 */
export function defaultAuthorities(): string {
  if (cached !== undefined) return cached;
  const path = Deno.env.get("DENO_CERT");
  const extra = path ? [Deno.readTextFileSync(path)] : [];
  return cached = [...new Set(getCACertificates("default")), ...extra].join("\n");
}
