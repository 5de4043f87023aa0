/** Resolves the URL, region and trusted CAs of a bucket from its location and the environment. */
import { isIP } from "node:net";
import { type BucketOptions, StoreError } from "../object_store.ts";
import { endpointProblem, regionProblem } from "../store_url.ts";
import { decodeTextLeniently } from "../../text/text_encoding.ts";

/** Returns the value of an environment variable. */
export type Environment = (name: string) => string | undefined;

export interface BucketLocation extends BucketOptions {
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
  readonly endpoint: string | null;
  readonly region: string | null;
}

export interface BucketSettings {
  readonly bucket: string;
  readonly region: string;
  /** The URL of the bucket, without a trailing slash. */
  readonly url: string;
}

const DEFAULT_REGION = "us-east-1";

/** The wildcard certificate of AWS does not match a bucket name that contains a dot. */
const HOST_LABEL = /^[a-z0-9-]{3,63}$/;

export function regionOf(configured: string | null, env: Environment): string {
  return configured || env("AWS_REGION") || env("AWS_DEFAULT_REGION") || DEFAULT_REGION;
}

/** Returns null for AWS. */
export function endpointOf(configured: string | null, env: Environment): string | null {
  return configured || env("AWS_ENDPOINT_URL_S3") || env("AWS_ENDPOINT_URL") || null;
}

/** Throws "misconfigured" if the endpoint or the region is invalid. */
export function bucketSettings(location: BucketLocation, env: Environment): BucketSettings {
  const { bucket, addressingStyle } = location;
  const region = regionOf(location.region, env);
  if (regionProblem(region) !== null) {
    throw new StoreError(
      "misconfigured",
      `invalid S3 region "${region}": ${regionProblem(region)}`,
    );
  }
  const endpoint = endpointOf(location.endpoint, env);
  if (endpoint) {
    const problem = endpointProblem(endpoint);
    if (problem !== null) throw new StoreError("misconfigured", `invalid S3 endpoint: ${problem}`);
    return { bucket, region, url: bucketUrl(endpoint, bucket, addressingStyle ?? "path") };
  }
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  const style = addressingStyle ?? (HOST_LABEL.test(bucket) ? "virtual" : "path");
  return { bucket, region, url: bucketUrl(`https://${host}`, bucket, style) };
}

export function hasIpAddress({ hostname }: URL): boolean {
  return hostname.startsWith("[") || isIP(hostname) !== 0;
}

function bucketUrl(endpoint: string, bucket: string, style: string): string {
  const url = new URL(endpoint);
  const base = url.href.replace(/\/+$/, "");
  if (style === "path") return `${base}/${bucket}`;
  if (!hasIpAddress(url)) return base.replace("://", `://${bucket}.`);
  throw new StoreError(
    "misconfigured",
    `virtual-hosted addressing needs a host name, but the endpoint is ${base}; use the path style`,
  );
}

/** Returns the headers of a write. Throws "misconfigured" if the algorithm does not use the key. */
export function encryptionHeaders(
  { sseAlgorithm, kmsKeyId }: BucketOptions,
): Record<string, string> {
  const header = "x-amz-server-side-encryption";
  if (kmsKeyId === undefined) return sseAlgorithm === undefined ? {} : { [header]: sseAlgorithm };
  if (sseAlgorithm === "AES256") {
    throw new StoreError("misconfigured", "AES256 uses no KMS key; use aws:kms, or omit the key");
  }
  return { [header]: sseAlgorithm ?? "aws:kms", [`${header}-aws-kms-key-id`]: kmsKeyId };
}

/** Returns the CAs in `AWS_CA_BUNDLE` as PEM, or null for the default CAs. */
export async function readAuthorities(env: Environment): Promise<string | null> {
  const path = env("AWS_CA_BUNDLE");
  if (!path) return null;
  try {
    const pem = decodeTextLeniently(await Deno.readFile(path));
    if (pem.includes("-----BEGIN CERTIFICATE-----")) return pem;
    throw new Error("it contains no PEM certificate");
  } catch (error) {
    const reason = (error as Error).message;
    throw new StoreError("misconfigured", `failed to read AWS_CA_BUNDLE (${path}): ${reason}`);
  }
}
