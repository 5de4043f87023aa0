/** Resolves the URL, region and trusted CAs of a bucket from its location and the environment. */
import { StoreError } from "../object_store.ts";
import { endpointProblem, regionProblem } from "../store_url.ts";

/** Returns the value of an environment variable. */
export type Environment = (name: string) => string | undefined;

export interface BucketLocation {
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

/** Throws "misconfigured" if the endpoint or the region is invalid. */
export function bucketSettings(location: BucketLocation, env: Environment): BucketSettings {
  const { bucket } = location;
  const region = location.region || env("AWS_REGION") || env("AWS_DEFAULT_REGION") ||
    DEFAULT_REGION;
  if (regionProblem(region) !== null) {
    throw new StoreError(
      "misconfigured",
      `invalid S3 region "${region}": ${regionProblem(region)}`,
    );
  }
  const endpoint = location.endpoint || env("AWS_ENDPOINT_URL_S3") || env("AWS_ENDPOINT_URL");
  if (endpoint) {
    const problem = endpointProblem(endpoint);
    if (problem !== null) throw new StoreError("misconfigured", `invalid S3 endpoint: ${problem}`);
    return { bucket, region, url: `${new URL(endpoint).href.replace(/\/+$/, "")}/${bucket}` };
  }
  const host = `s3.${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
  const url = HOST_LABEL.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
  return { bucket, region, url };
}

/** Returns the CAs in `AWS_CA_BUNDLE` as PEM, or null for the default CAs. */
export async function readAuthorities(env: Environment): Promise<string | null> {
  const path = env("AWS_CA_BUNDLE");
  if (!path) return null;
  try {
    const pem = await Deno.readTextFile(path);
    if (pem.includes("-----BEGIN CERTIFICATE-----")) return pem;
    throw new Error("it contains no PEM certificate");
  } catch (error) {
    const reason = (error as Error).message;
    throw new StoreError("misconfigured", `failed to read AWS_CA_BUNDLE (${path}): ${reason}`);
  }
}
