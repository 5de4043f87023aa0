/** Signs requests with an account key. See "Authorize with Shared Key" in Azure Storage's REST reference. */
import { createHmac } from "node:crypto";

/** In the order in which they are signed. */
const STANDARD_HEADERS = [
  "content-encoding",
  "content-language",
  "content-length",
  "content-md5",
  "content-type",
  "date",
  "if-modified-since",
  "if-match",
  "if-none-match",
  "if-unmodified-since",
  "range",
];

export interface UnsignedRequest {
  readonly method: string;
  /** Its parameters have distinct names in lowercase. */
  readonly url: URL;
  /** The names are in lowercase, and the values have no whitespace to fold. */
  readonly headers: Readonly<Record<string, string>>;
}

/** Azure's order differs from this one only for names with underscores or adjacent hyphens. */
function canonicalLines(entries: Iterable<readonly [string, string]>): string[] {
  return [...entries].sort(([a], [b]) => a < b ? -1 : 1).map((entry) => entry.join(":"));
}

/** Returns the Authorization header. */
export function sharedKeyAuthorization(
  account: string,
  key: Uint8Array,
  { method, url, headers }: UnsignedRequest,
): string {
  const standardValue = (name: string) =>
    name === "content-length" && headers[name] === "0" ? "" : headers[name] ?? "";
  const lines = [
    method,
    ...STANDARD_HEADERS.map(standardValue),
    ...canonicalLines(Object.entries(headers).filter(([name]) => name.startsWith("x-ms-"))),
    `/${account}${url.pathname}`,
    ...canonicalLines(url.searchParams),
  ];
  const signature = createHmac("sha256", key).update(lines.join("\n")).digest("base64");
  return `SharedKey ${account}:${signature}`;
}
