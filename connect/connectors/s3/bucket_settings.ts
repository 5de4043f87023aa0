/** Reads the bucket's settings from the S3 sink's config. */
import type { BucketConfig } from "../../bucket/bucket_config.ts";
import { ConfigError } from "../../data/errors.ts";
import type { S3Config } from "./s3_config.ts";

export const BUCKET_KEYS = {
  bucket: "s3.bucket.name",
  prefix: "topics.dir",
  region: "s3.region",
  endpoint: "store.url",
  accessKeyId: "aws.access.key.id",
  secretAccessKey: "aws.secret.access.key",
  sessionToken: "aws.session.token",
} as const;

function putHeadersOf(config: S3Config): Record<string, string> {
  if (config["s3.sse.kms.key.id"] !== "" && !config["s3.ssea.name"].startsWith("aws:kms")) {
    throw new ConfigError("s3.sse.kms.key.id", "s3.sse.kms.key.id requires s3.ssea.name=aws:kms.");
  }
  const headers = [
    ["x-amz-server-side-encryption", config["s3.ssea.name"]],
    ["x-amz-server-side-encryption-aws-kms-key-id", config["s3.sse.kms.key.id"]],
    ["x-amz-acl", config["s3.acl.canned"]],
  ];
  return Object.fromEntries(headers.filter(([, value]) => value !== ""));
}

/** Throws `ConfigError`. */
export function bucketConfigOf(config: S3Config): BucketConfig {
  return {
    configKeys: BUCKET_KEYS,
    bucket: config[BUCKET_KEYS.bucket],
    region: config[BUCKET_KEYS.region],
    endpoint: config[BUCKET_KEYS.endpoint],
    accessKeyId: config[BUCKET_KEYS.accessKeyId],
    secretAccessKey: config[BUCKET_KEYS.secretAccessKey],
    sessionToken: config[BUCKET_KEYS.sessionToken],
    putHeaders: putHeadersOf(config),
    permissions: "s3:PutObject",
  };
}
