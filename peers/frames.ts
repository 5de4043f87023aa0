/** Wire framing of requests and responses, including their headers. */
import { decode, encode } from "../protocol/codec/codec.ts";
import { Reader } from "../protocol/codec/reader.ts";
import { isFlexible } from "../protocol/codec/shape.ts";
import type { Writer } from "../protocol/codec/writer.ts";
import { RequestHeader, ResponseHeader } from "../protocol/headers.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";

/** Writes a length-prefixed request. */
export function encodeFrame<Q extends Fields>(
  api: Api<Q>,
  version: number,
  { correlationId, clientId }: { readonly correlationId: number; readonly clientId: string | null },
  body: Draft<Message<Q>>,
  writer: Writer,
): void {
  const start = writer.pos;
  writer.int32(0);
  encode(RequestHeader, isFlexible(api.request, version) ? 2 : 1, {
    requestApiKey: api.key,
    requestApiVersion: version,
    correlationId,
    clientId,
  }, writer);
  encode(api.request, version, body, writer);
  writer.setInt32(start, writer.pos - start - 4);
}

/**
 * Decodes a response without its length prefix. Record data is a view into `frame`. Throws
 * `DecodeError`.
 */
export function decodeFrame<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  version: number,
  frame: Uint8Array,
): Decoded<Message<S>> {
  const reader = new Reader(frame);
  decode(ResponseHeader, responseHeaderVersion(api, version), reader);
  return decode(api.response, version, reader);
}

/** ApiVersions responses always use header version 0 (KIP-511). */
export function responseHeaderVersion<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  version: number,
): number {
  if (api.key === ApiVersions.key) return 0;
  return isFlexible(api.response, version) ? 1 : 0;
}
