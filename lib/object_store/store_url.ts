/** Validates and parses the URL and endpoint of an object store, without any I/O. */

export type StoreAddress =
  /** `prefix` is empty or ends with `/`. */
  | { readonly kind: "s3"; readonly bucket: string; readonly prefix: string }
  | { readonly kind: "directory"; readonly url: URL };

const EXPECTED = "expected s3://bucket/prefix or file:///directory";
const NO_CREDENTIALS =
  "credentials are not allowed in the URL; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead";

/** Wider than the rule of AWS, because old buckets and other stores allow more. */
const BUCKET_NAME = /^[a-z0-9][a-z0-9._-]{1,253}[a-z0-9]$/i;

function parseS3(path: string): StoreAddress | string {
  const [bucket, ...names] = path.replace(/\/$/, "").split("/");
  // A secret key may contain a slash, so its "@" can follow what looks like the bucket name.
  if (bucket.includes("@") || (bucket.includes(":") && path.includes("@"))) return NO_CREDENTIALS;
  if (!BUCKET_NAME.test(bucket)) {
    return "invalid bucket name: use at least 3 letters, digits, dots and hyphens, " +
      "and configure a host or port as the endpoint";
  }
  if (names.some((name) => /^\.{0,2}$|[\\\p{Cc}]/u.test(name))) {
    return 'invalid prefix: it must not contain "//", "\\", or a segment "." or ".."';
  }
  return { kind: "s3", bucket, prefix: names.map((name) => `${name}/`).join("") };
}

/** Returns the address, or the problem. A problem never repeats the URL, which may hold a secret. */
export function parseStoreUrl(text: string): StoreAddress | string {
  if (/[?#]/.test(text)) return `a query or fragment is not allowed; ${EXPECTED}`;
  if (text.startsWith("s3://")) return parseS3(text.slice("s3://".length));
  if (!text.startsWith("file:")) return EXPECTED;
  const url = URL.parse(text);
  if (url === null || !text.startsWith("file:///") || url.pathname === "/") {
    return "expected the absolute path of a directory, as in file:///var/lib/takhin/remote";
  }
  if (/%(?![0-9a-f]{2})|%2f|%00/i.test(text)) return 'invalid percent-encoding; write "%" as %25';
  return { kind: "directory", url };
}

/** Returns why the URL of a store is invalid, or null if it is valid. */
export function storeUrlProblem(url: string): string | null {
  const address = parseStoreUrl(url);
  return typeof address === "string" ? address : null;
}

/** Returns why an S3 endpoint is invalid, or null if it is valid. */
export function endpointProblem(endpoint: string): string | null {
  if (endpoint.includes("@")) return NO_CREDENTIALS;
  const isValid = /^https?:\/\/[^?#]+$/i.test(endpoint) && URL.canParse(endpoint);
  return isValid ? null : "expected an http:// or https:// URL, such as http://localhost:9000";
}

/** Returns why a region name is invalid, or null if it is valid. It becomes part of a host name. */
export function regionProblem(region: string): string | null {
  return /^[\w-]{1,63}$/.test(region) ? null : "expected a region name, such as us-east-1";
}
