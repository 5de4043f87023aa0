/** The buckets and prefixes in which S3 sinks may use the node's AWS credentials (ADR 52). */
import { parseStoreUrl } from "../lib/object_store/store_url.ts";
import { ConfigError, listOf } from "./parse.ts";

export const ROLE_LOCATIONS_KEY = "takhin.connect.s3.role.locations";

export interface S3Location {
  readonly bucket: string;
  /** Empty, or ends with `/`. */
  readonly prefix: string;
}

function parseLocation(url: string): S3Location | null {
  const address = parseStoreUrl(url);
  return typeof address !== "string" && address.kind === "s3" ? address : null;
}

export function roleLocationsProblem(value: string): string | null {
  return listOf(value).every((url) => parseLocation(url) !== null && !url.includes("*"))
    ? null
    : "each entry must be s3://BUCKET or s3://BUCKET/PREFIX, without wildcards";
}

/** Some S3-compatible servers ignore the case of names. */
function overlaps(a: S3Location, b: S3Location): boolean {
  const [first, second] = [a, b].map(({ bucket, prefix }) => `${bucket}/${prefix}`.toLowerCase());
  return first.startsWith(second) || second.startsWith(first);
}

/** Throws `ConfigError` if a location overlaps the store, which has data even while tiering is disabled. */
export function roleLocations(urls: readonly string[], storeUrl: string | null): S3Location[] {
  const locations = urls.flatMap((url) => parseLocation(url) ?? []);
  const store = parseLocation(storeUrl ?? "");
  const shared = locations.find((location) => store !== null && overlaps(location, store));
  if (shared === undefined) return locations;
  throw new ConfigError(
    ROLE_LOCATIONS_KEY,
    `${ROLE_LOCATIONS_KEY}: s3://${shared.bucket}/${shared.prefix} overlaps tiered storage ` +
      `(takhin.remote.url=${storeUrl}); list another bucket, or a prefix outside that URL`,
  );
}
