/** Signs catalog requests as Iceberg's `RESTSigV4AuthSession` does, but never with the node's role (ADR 52). */
import { regionProblem } from "../../../lib/object_store/store_url.ts";
import type { Credentials } from "../../../lib/object_store/s3/credentials.ts";
import { Signer } from "../../../lib/object_store/s3/signer.ts";
import { fail, usesSigV4 } from "./config.ts";
import type { IcebergConfig } from "./config_keys.ts";

const REST = "iceberg.catalog.rest.";
const KEYS = ["access-key-id", "secret-access-key", "session-token"] as const;
const SCOPE = ["signing-region", "signing-name"] as const;

export interface SigV4 {
  readonly signer: Signer;
  readonly credentials: Credentials;
}

/** Returns null if requests are not signed. Throws `ConfigError`. */
export function sigV4Of(config: IcebergConfig): SigV4 | null {
  if (!usesSigV4(config)) return null;
  for (const name of SCOPE) {
    const isValid = regionProblem(config[`${REST}${name}`] || "default") === null;
    if (!isValid) fail(REST + name, "Must have only letters, digits and hyphens");
  }
  // A secret that is empty by mistake must not select another identity.
  const hasOwnKeys = KEYS.some((name) => config[`${REST}${name}`] !== null);
  const prefix = hasOwnKeys ? REST : "iceberg.catalog.s3.";
  const [accessKeyId, secretAccessKey, sessionToken] = KEYS.map((name) => {
    const value = config[`${prefix}${name}`] ?? "";
    if (value === "" && name !== "session-token") {
      fail(REST + name, "Must be set for SigV4. The node's AWS role signs no catalog requests");
    }
    return /^[!-~]*$/.test(value) ? value : fail(prefix + name, "Must be ASCII, without spaces");
  });
  const region = config[`${REST}signing-region`] || config["iceberg.catalog.client.region"];
  const signer = new Signer(region, config[`${REST}signing-name`] || "execute-api");
  return { signer, credentials: { accessKeyId, secretAccessKey, sessionToken } };
}
