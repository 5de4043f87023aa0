/** Signs requests with AWS Signature Version 4. Only this file imports `aws4fetch`. */
import { hash } from "node:crypto";
import { AwsV4Signer } from "aws4fetch";
import type { Credentials } from "./credentials.ts";

export interface UnsignedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** If set, the signature covers it and all headers. S3 requests omit it, because SHA-256 is too slow. */
  readonly payload?: string;
}

/** A signing key is derived per secret and day. */
const CACHED_KEYS_MAX = 8;

export class Signer {
  private readonly cache = new Map<string, ArrayBuffer>();

  constructor(private readonly region: string, private readonly service = "s3") {}

  /** Returns all headers of the request. */
  async sign(
    { method, url, headers, payload }: UnsignedRequest,
    { accessKeyId, secretAccessKey, sessionToken }: Credentials,
    nowMs: number,
  ): Promise<Record<string, string>> {
    if (this.cache.size > CACHED_KEYS_MAX) this.cache.clear();
    const payloadHash = payload === undefined ? "UNSIGNED-PAYLOAD" : hash("sha256", payload);
    const signed = await new AwsV4Signer({
      method,
      url: url.href,
      headers: { ...headers, "x-amz-content-sha256": payloadHash },
      allHeaders: payload !== undefined,
      accessKeyId,
      secretAccessKey,
      sessionToken,
      service: this.service,
      region: this.region,
      cache: this.cache,
      datetime: new Date(nowMs).toISOString().replace(/[:-]|\.\d+/g, ""),
    }).sign();
    return { ...Object.fromEntries(signed.headers), host: url.host };
  }
}
