/**
 * The rules for using the node's AWS credentials (ADR 52). The sink applies them to report a config
 * error early, and the node enforces them on each request that it signs.
 */
import { ROLE_LOCATIONS_KEY, type S3Location } from "../../config/s3_role.ts";
import type { SignableRequest, Signature } from "../../lib/object_store/s3/authenticator.ts";
import type { BucketLocation } from "../../lib/object_store/s3/settings.ts";
import { ConfigError } from "../data/errors.ts";
import type { BucketConfigKeys } from "./bucket_config.ts";

/** Set by the operator. It contains no secret. */
export interface RolePolicy {
  readonly locations: readonly S3Location[];
  /** Null for AWS. */
  readonly endpoint: string | null;
  readonly addressingStyle: string | null;
  /** The node's `AWS_CA_BUNDLE`. */
  readonly authoritiesPath: string | null;
}

export interface RoleRequest extends SignableRequest {
  readonly bucket: string;
  readonly region: string;
}

export interface NodeRole {
  readonly policy: RolePolicy;
  /** Rejects with `RetriableError` if the node has no credentials, and otherwise permanently. */
  sign(request: RoleRequest): Promise<Signature>;
  /** Reports that S3 rejected the credentials. */
  invalidate(accessKeyId: string): void;
}

export const useKeysAdvice = ({ accessKeyId, secretAccessKey }: BucketConfigKeys): string =>
  `set ${accessKeyId} and ${secretAccessKey}`;

/** The region is part of the host name, where a label such as `s3-us-west-2` selects another bucket. */
const AWS_REGION = /^[a-z]{2,4}(?:-[a-z]+){1,2}-\d{1,2}$/;

const PRIVATE_ACLS = ["", "private", "bucket-owner-read", "bucket-owner-full-control"];

export function notAllowed(
  configKeys: BucketConfigKeys,
  setting: keyof BucketConfigKeys,
  bucket: string,
  key: string,
): ConfigError {
  return new ConfigError(
    configKeys[setting],
    `The node's AWS role is not allowed for s3://${bucket}/${key}. Add the location to ` +
      `${ROLE_LOCATIONS_KEY} on all brokers, or ${useKeysAdvice(configKeys)}.`,
  );
}

/** Returns the bucket's address. `key` may be the start of a key. Throws `ConfigError`. */
export function authorize(
  { locations, endpoint, addressingStyle }: RolePolicy,
  { bucket, region, key, headers }: Omit<RoleRequest, "operation">,
  configKeys: BucketConfigKeys,
): BucketLocation {
  const inBucket = locations.filter((location) => location.bucket === bucket);
  if (!inBucket.some(({ prefix }) => key.startsWith(prefix))) {
    throw notAllowed(configKeys, inBucket.length === 0 ? "bucket" : "prefix", bucket, key);
  }
  if (endpoint === null && !AWS_REGION.test(region)) {
    throw new ConfigError(
      configKeys.region,
      `${configKeys.region} must be an AWS region, such as us-east-1.`,
    );
  }
  if (!PRIVATE_ACLS.includes(headers?.["x-amz-acl"] ?? "")) {
    throw new ConfigError(
      "s3.acl.canned",
      "The node's AWS role can share objects only with the bucket's owner. " +
        `Remove s3.acl.canned, or ${useKeysAdvice(configKeys)}.`,
    );
  }
  return {
    bucket,
    prefix: "",
    region,
    endpoint,
    ...addressingStyle !== null && { addressingStyle },
  };
}
