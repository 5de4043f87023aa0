/** Validates and parses the URL and endpoint of an object store, without any I/O. */
import { StoreError } from "./object_store.ts";

/** The URL schemes of S3, Google Cloud Storage and Azure Blob Storage. */
export type BucketKind = "s3" | "gs" | "az";

export type StoreAddress =
  /** `prefix` is empty or ends with `/`. On Azure, `bucket` is the container. */
  | { readonly kind: BucketKind; readonly bucket: string; readonly prefix: string }
  | { readonly kind: "directory"; readonly url: URL };

const EXPECTED = "expected s3://bucket/prefix, gs://bucket/prefix, az://container/prefix or " +
  "file:///directory";
const NO_CREDENTIALS = "credentials are not allowed in the URL";

export const AZURE_ACCOUNT_VARIABLE = "AZURE_STORAGE_ACCOUNT";
export const GOOGLE_CREDENTIALS_VARIABLE = "GOOGLE_APPLICATION_CREDENTIALS";

interface BucketRules {
  readonly name: RegExp;
  readonly invalidName: string;
  readonly credentialVariables: string;
}

const BUCKET_RULES: Readonly<Record<BucketKind, BucketRules>> = {
  s3: {
    // Wider than the rule of AWS, because old buckets and other stores allow more.
    name: /^[a-z0-9][a-z0-9._-]{1,253}[a-z0-9]$/i,
    invalidName: "invalid bucket name: use at least 3 letters, digits, dots and hyphens, " +
      "and configure a host or port as the endpoint",
    credentialVariables: "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
  },
  gs: {
    name: /^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$/,
    invalidName: "invalid bucket name: use at least 3 lowercase letters, digits, dots, hyphens " +
      "and underscores, and configure a host or port as the endpoint",
    credentialVariables: GOOGLE_CREDENTIALS_VARIABLE,
  },
  az: {
    name: /^(?!.*--)[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/,
    invalidName: "invalid container name: use 3 to 63 lowercase letters, digits and single " +
      "hyphens, and configure the storage account's URL as the endpoint",
    credentialVariables: "AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN",
  },
};

function parseBucket(kind: BucketKind, path: string): StoreAddress | string {
  const rules = BUCKET_RULES[kind];
  const [bucket, ...names] = path.replace(/\/$/, "").split("/");
  // Hadoop's URLs have this form, which has no credentials.
  if (kind === "az" && /^[\w-]+@[\w.-]+\.(?:blob|dfs)\./.test(bucket)) return rules.invalidName;
  // A secret key may contain a slash, so its "@" can follow what looks like the bucket name.
  if (bucket.includes("@") || (bucket.includes(":") && path.includes("@"))) {
    return `${NO_CREDENTIALS}; set ${rules.credentialVariables} instead`;
  }
  if (!rules.name.test(bucket)) return rules.invalidName;
  if (names.some((name) => /^\.{0,2}$|[\\\p{Cc}]/u.test(name))) {
    return 'invalid prefix: it must not contain "//", "\\", or a segment "." or ".."';
  }
  if (kind === "az" && names.some((name) => name.endsWith("."))) {
    return 'invalid prefix: Azure does not support a segment that ends with "."';
  }
  return { kind, bucket, prefix: names.map((name) => `${name}/`).join("") };
}

/** Returns the address, or the problem. A problem never repeats the URL, which may hold a secret. */
export function parseStoreUrl(text: string): StoreAddress | string {
  if (/[?#]/.test(text)) return `a query or fragment is not allowed; ${EXPECTED}`;
  const [, kind, path] = /^(s3|gs|az):\/\/(.*)$/s.exec(text) ?? [];
  if (kind !== undefined) return parseBucket(kind as BucketKind, path);
  if (!text.startsWith("file:")) return EXPECTED;
  const url = URL.parse(text);
  if (url === null || !text.startsWith("file:///") || url.pathname === "/") {
    return "expected the absolute path of a directory, as in file:///var/lib/takhin/remote";
  }
  if (/%(?![0-9a-f]{2})|%2f|%00/i.test(text)) return 'invalid percent-encoding; write "%" as %25';
  return { kind: "directory", url };
}

/** Returns null if there is no valid URL. */
export function storeKindOf(url: string | null): StoreAddress["kind"] | null {
  const address = parseStoreUrl(url ?? "");
  return typeof address === "string" ? null : address.kind;
}

/** Returns why the URL of a store is invalid, or null if it is valid. */
export function storeUrlProblem(url: string): string | null {
  const address = parseStoreUrl(url);
  return typeof address === "string" ? address : null;
}

/** Returns why an endpoint is invalid, or null if it is valid. */
export function endpointProblem(endpoint: string): string | null {
  if (endpoint.includes("@")) return `${NO_CREDENTIALS}; set environment variables instead`;
  const isValid = /^https?:\/\/[^?#]+$/i.test(endpoint) && URL.canParse(endpoint);
  return isValid ? null : "expected an http:// or https:// URL, such as http://localhost:9000";
}

/** Returns the endpoint without a trailing slash. Throws "misconfigured" if it is invalid. */
export function baseUrlOf(endpoint: string): string {
  const problem = endpointProblem(endpoint);
  if (problem !== null) throw new StoreError("misconfigured", `invalid endpoint: ${problem}`);
  return new URL(endpoint).href.replace(/\/+$/, "");
}

/** Returns the endpoint of a storage account in Azure's public cloud, or null without a valid name. */
export function azureEndpointOf(account: string | undefined): string | null {
  const name = account?.trim() ?? "";
  return /^[a-z0-9]{3,24}$/.test(name) ? `https://${name}.blob.core.windows.net` : null;
}

/** The name may have a suffix such as `-secondary`, and be followed by a DNS zone or `privatelink`. */
const AZURE_ACCOUNT_HOST = /^([a-z\d]+)(?:-[a-z]+)*\.(?:[^.]+\.)?blob\./;
const AZURE_ACCOUNT_PATH = /^\/([a-z\d]+)(?:-secondary)?\/*$/;

/** Azure has the account in the host name, and Azurite has it in the path. Null for a custom domain. */
export function azureAccountOf(endpoint: string): string | null {
  const { hostname, pathname } = new URL(endpoint);
  return (AZURE_ACCOUNT_HOST.exec(hostname) ?? AZURE_ACCOUNT_PATH.exec(pathname))?.[1] ?? null;
}

/** Returns why a well-formed endpoint is not that of an account's blobs, or null if it may be. */
export function azureEndpointProblem(endpoint: string): string | null {
  const { hostname, pathname } = new URL(endpoint);
  const expected = "use the account's URL, such as https://ACCOUNT.blob.core.windows.net";
  if (/\.(?:dfs|file|queue|table|web)\.(?:core|storage)\./.test(hostname)) {
    return `it belongs to another service than Blob Storage; ${expected}`;
  }
  const namesAccount = !AZURE_ACCOUNT_HOST.test(hostname) && AZURE_ACCOUNT_PATH.test(pathname);
  // Azure would treat our container as part of each blob's name, and the store would look empty.
  return /^\/+$/.test(pathname) || namesAccount
    ? null
    : `it must not include the container; ${expected}`;
}

/** Returns why a region name is invalid, or null if it is valid. It becomes part of a host name. */
export function regionProblem(region: string): string | null {
  return /^[\w-]{1,63}$/.test(region) ? null : "expected a region name, such as us-east-1";
}
