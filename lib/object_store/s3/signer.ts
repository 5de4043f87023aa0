/** Signs S3 requests with AWS Signature Version 4. Only this file imports `aws4fetch`. */
import { AwsV4Signer } from "aws4fetch";
import type { Credentials } from "./credentials.ts";

export interface UnsignedRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
}

/** A signing key is derived per secret and day. */
const CACHED_KEYS_MAX = 8;

/** Percent-encodes all but the unreserved characters of RFC 3986, as a signature requires. */
export function uriEncode(text: string): string {
  return encodeURIComponent(text)
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`);
}

export class Signer {
  private readonly cache = new Map<string, ArrayBuffer>();

  constructor(private readonly region: string) {}

  /** Returns all headers of the request. The body is not signed, because SHA-256 is too slow. */
  async sign(
    { method, url, headers }: UnsignedRequest,
    { accessKeyId, secretAccessKey, sessionToken }: Credentials,
    nowMs: number,
  ): Promise<Record<string, string>> {
    if (this.cache.size > CACHED_KEYS_MAX) this.cache.clear();
    const signed = await new AwsV4Signer({
      method,
      url: url.href,
      headers: { ...headers, "x-amz-content-sha256": "UNSIGNED-PAYLOAD" },
      accessKeyId,
      secretAccessKey,
      sessionToken,
      service: "s3",
      region: this.region,
      cache: this.cache,
      datetime: new Date(nowMs).toISOString().replace(/[:-]|\.\d+/g, ""),
    }).sign();
    return { ...Object.fromEntries(signed.headers), host: url.host };
  }
}
