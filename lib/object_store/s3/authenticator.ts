/** Describes an S3 request without its body, so that another process can authorize and sign it. */
import type { RequestObserver } from "../object_store.ts";
import { type UnsignedRequest, uriEncode } from "./signer.ts";

export interface SignableRequest {
  readonly operation: Parameters<RequestObserver>[0];
  /** The full key. For a LIST or DELETE, which address the bucket, it appears only in errors. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Signature {
  /** All headers of the request. */
  readonly headers: Record<string, string>;
  readonly accessKeyId: string;
}

/** Signs requests for the bucket's configured URL, with a secret key that the client never has. */
export interface Authenticator {
  sign(request: SignableRequest): Promise<Signature>;
  /** Reports that the server rejected the credentials. */
  invalidate(accessKeyId: string): void;
}

const HTTP_METHODS = { GET: "GET", PUT: "PUT", LIST: "GET", DELETE: "POST" } as const;

export function pathOf({ operation, key }: SignableRequest): string {
  const isForObject = operation === "GET" || operation === "PUT";
  return isForObject ? `/${key.split("/").map(uriEncode).join("/")}` : "";
}

export function unsignedRequest(
  bucketUrl: string,
  request: SignableRequest,
): UnsignedRequest & { readonly method: "GET" | "PUT" | "POST" } {
  const { operation, query = {}, headers = {} } = request;
  const url = new URL(bucketUrl + pathOf(request));
  url.search = Object.entries(query).map((pair) => pair.map(uriEncode).join("=")).join("&");
  return { method: HTTP_METHODS[operation], url, headers };
}
