/** Broker keys for credential revocation. */
import { boolean, type ConfigKeys, int } from "../define.ts";

export const REVOCATION_CONFIGS = {
  "takhin.sasl.disconnect.revoked": boolean(true, {
    doc: "Whether a Kafka connection is closed when its SASL credential is removed or replaced, " +
      "or its delegation token or client certificate expires. If false, it stays open, as in " +
      "Apache Kafka.",
    internal: true,
  }),
  "takhin.sasl.jwks.grace.ms": int(3_600_000, {
    doc: "How long the cached JWKS stays in use if a refresh is due and fails, in milliseconds.",
    min: 0,
    internal: true,
  }),
} as const satisfies ConfigKeys;
