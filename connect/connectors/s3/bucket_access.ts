/** Selects the sink's credentials: the keys in its config or, if it has none, the node's role. */
import type { S3ClientOptions } from "../../../lib/object_store/s3/s3_client.ts";
import type { BucketLocation } from "../../../lib/object_store/s3/settings.ts";
import { ConfigError } from "../../data/errors.ts";
import { authorize, type NodeRole, notAllowed, USE_KEYS } from "./node_role.ts";
import type { S3Config } from "./s3_config.ts";

/** The config keys that replace the store's environment variables. */
export const KEYS_BY_VARIABLE = new Map(
  [
    ["AWS_ACCESS_KEY_ID", "aws.access.key.id"],
    ["AWS_SECRET_ACCESS_KEY", "aws.secret.access.key"],
    ["AWS_SESSION_TOKEN", "aws.session.token"],
  ] as const,
);

export type BucketConfig = Pick<
  S3Config,
  | "s3.bucket.name"
  | "s3.region"
  | "store.url"
  | "aws.access.key.id"
  | "aws.secret.access.key"
  | "aws.session.token"
  | "s3.ssea.name"
  | "s3.sse.kms.key.id"
  | "s3.acl.canned"
>;

export interface BucketAccess extends Pick<S3ClientOptions, "env" | "authenticator"> {
  readonly location: BucketLocation;
}

function accessWithKeys(config: BucketConfig): BucketAccess {
  // A secret that is empty by mistake must not select another identity.
  for (const key of ["aws.access.key.id", "aws.secret.access.key"] as const) {
    if (config[key]) continue;
    const advice = "Set it, or remove all aws.* keys to use the node's AWS role.";
    throw new ConfigError(key, `${key} must not be empty. ${advice}`);
  }
  const variables = new Map<string, string>(
    [...KEYS_BY_VARIABLE].map(([variable, key]) => [variable, config[key]!]),
  );
  const { "s3.bucket.name": bucket, "s3.region": region } = config;
  return {
    location: { bucket, prefix: "", endpoint: config["store.url"] || null, region },
    env: (name) => variables.get(name),
  };
}

const normalized = (url: string): string | undefined => URL.parse(url)?.href.replace(/\/+$/, "");

function accessWithRole(
  config: BucketConfig,
  key: string,
  role: NodeRole | undefined,
): BucketAccess {
  const { "s3.bucket.name": bucket, "s3.region": region, "store.url": url } = config;
  if (role === undefined) throw notAllowed("aws.access.key.id", bucket, key);
  const { policy } = role;
  const headers = { "x-amz-acl": config["s3.acl.canned"] };
  const location = authorize(policy, { bucket, region, key, headers });
  const endpoint = policy.endpoint ?? `https://s3.${region}.amazonaws.com`;
  if (url !== "" && normalized(url) !== normalized(endpoint)) {
    throw new ConfigError(
      "store.url",
      "The node's AWS role works only with the node's S3 endpoint (takhin.remote.endpoint, " +
        `AWS_ENDPOINT_URL_S3, or else AWS). Remove store.url, or ${USE_KEYS}.`,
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
  const hasKeys = config["aws.access.key.id"] !== null ||
    config["aws.secret.access.key"] !== null || config["aws.session.token"] !== "";
  return hasKeys ? accessWithKeys(config) : accessWithRole(config, key, role);
}
