/** The body of a request, which is in memory or streamed. */
import { concatenate } from "../../bytes.ts";
import { crc32c } from "../../crypto/crc32c.ts";
import type { StreamedBody } from "../object_store.ts";
import { markBodyErrors, verifiedChunks } from "../store_rules.ts";

/** It can be sent only once. */
export interface StreamedPayload {
  readonly length: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export type Payload = Uint8Array | StreamedPayload;

export function payloadOf(key: string, body: Uint8Array | StreamedBody): Payload {
  if (body instanceof Uint8Array) return body;
  return { length: body.size, chunks: markBodyErrors(verifiedChunks(key, body)) };
}

export function isRepeatable(payload: Payload | undefined): payload is Uint8Array | undefined {
  return payload === undefined || payload instanceof Uint8Array;
}

/** Returns a payload with more bytes before and after it. */
export function enclosed(before: Uint8Array, payload: Payload, after: Uint8Array): Payload {
  if (payload instanceof Uint8Array) return concatenate([before, payload, after]);
  async function* enclose(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    yield before;
    yield* chunks;
    yield after;
  }
  return { length: before.length + payload.length + after.length, chunks: enclose(payload.chunks) };
}

/** Returns the CRC-32C of a body as S3 and Google Cloud Storage expect it: big-endian, in base64. */
export function crc32cText(body: Uint8Array | StreamedBody): string {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, body instanceof Uint8Array ? crc32c(body) : body.crc32c);
  return bytes.toBase64();
}
