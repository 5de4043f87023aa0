/** Selects the sink's credentials: the keys in its config or, if it has none, the node's role. */
import type { S3ClientOptions } from "../../lib/object_store/s3/s3_client.ts";
import type { BucketLocation } from "../../lib/object_store/s3/settings.ts";
import { ConfigError } from "../data/errors.ts";
import type { BucketConfig, CredentialsConfig } from "./bucket_config.ts";
import { authorize, type NodeRole, notAllowed, useKeysAdvice } from "./node_role.ts";

/** The settings that replace the store's environment variables. */
export const SETTINGS_BY_VARIABLE = new Map(
  [
    ["AWS_ACCESS_KEY_ID", "accessKeyId"],
    ["AWS_SECRET_ACCESS_KEY", "secretAccessKey"],
    ["AWS_SESSION_TOKEN", "sessionToken"],
  ] as const,
);

export interface BucketAccess extends Pick<S3ClientOptions, "env" | "authenticator"> {
  readonly location: BucketLocation;
}

/** Whether the config has its own credentials. Throws `ConfigError` if they are incomplete. */
export function hasCredentials(config: CredentialsConfig): boolean {
  const { accessKeyId, secretAccessKey, sessionToken, configKeys } = config;
  if (accessKeyId === null && secretAccessKey === null && sessionToken === "") return false;
  if (accessKeyId && secretAccessKey) return true;
  // A secret that is empty by mistake must not select another identity.
  const key = accessKeyId ? configKeys.secretAccessKey : configKeys.accessKeyId;
  const advice = "Set it, or remove all S3 credentials to use the node's AWS role.";
  throw new ConfigError(key, `${key} must not be empty. ${advice}`);
}

function accessWithKeys(config: BucketConfig): BucketAccess {
  const variables = new Map<string, string>(
    [...SETTINGS_BY_VARIABLE].map(([variable, setting]) => [variable, config[setting]!]),
  );
  const { bucket, region, endpoint } = config;
  return {
    location: { bucket, prefix: "", endpoint: endpoint || null, region },
    env: (name) => variables.get(name),
  };
}

const normalized = (url: string): string | undefined => URL.parse(url)?.href.replace(/\/+$/, "");

function accessWithRole(
  config: BucketConfig,
  key: string,
  role: NodeRole | undefined,
): BucketAccess {
  const { bucket, region, endpoint: url, putHeaders: headers, configKeys } = config;
  if (role === undefined) throw notAllowed(configKeys, "accessKeyId", bucket, key);
  const { policy } = role;
  const location = authorize(policy, { bucket, region, key, headers }, configKeys);
  const endpoint = policy.endpoint ?? `https://s3.${region}.amazonaws.com`;
  if (url !== "" && normalized(url) !== normalized(endpoint)) {
    throw new ConfigError(
      configKeys.endpoint,
      "The node's AWS role works only with the node's S3 endpoint (takhin.remote.endpoint, " +
        "AWS_ENDPOINT_URL_S3, or else AWS). " +
        `Remove ${configKeys.endpoint}, or ${useKeysAdvice(configKeys)}.`,
    );
  }
  return {
    location,
    env: (name) => name === "AWS_CA_BUNDLE" ? policy.authoritiesPath ?? undefined : undefined,
    authenticator: {
      sign: (request) => role.sign({ ...request, bucket, region }),
      invalidate: (accessKeyId) => role.invalidate(accessKeyId),
    },
  };
}

/** `key` may be the start of a key. Throws `ConfigError`. */
export function bucketAccess(
  config: BucketConfig,
  key: string,
  role: NodeRole | undefined,
): BucketAccess {
  return hasCredentials(config) ? accessWithKeys(config) : accessWithRole(config, key, role);
}
