/** Describes an S3 request without its body, so that another process can authorize and sign it. */
import type { StoreRequest } from "../http/transport.ts";
import { objectPath, queryString } from "../http/url_encoding.ts";
import type { UnsignedRequest } from "./signer.ts";

/** A LIST or DELETE addresses the bucket, so its key appears only in errors. */
export type SignableRequest = Pick<StoreRequest, "operation" | "key" | "query" | "headers">;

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
  return isForObject ? objectPath(key) : "";
}

export function unsignedRequest(
  bucketUrl: string,
  request: SignableRequest,
): UnsignedRequest & { readonly method: "GET" | "PUT" | "POST" } {
  const { operation, query = {}, headers = {} } = request;
  const url = new URL(bucketUrl + pathOf(request));
  url.search = queryString(query);
  return { method: HTTP_METHODS[operation], url, headers };
}
