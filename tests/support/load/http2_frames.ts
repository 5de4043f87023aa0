/** Builds raw HTTP/2 frames (RFC 9113), for clients that ignore the server's settings. */
import { Buffer } from "node:buffer";

export const FrameType = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RST_STREAM: 3,
  SETTINGS: 4,
  PING: 6,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
  UNKNOWN: 99,
} as const;

export const END_STREAM = 1;
export const END_HEADERS = 4;

export function frame(
  type: number,
  flags: number,
  stream: number,
  payload: ArrayLike<number> = [],
): Uint8Array {
  const bytes = Buffer.alloc(9 + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.set([type, flags], 3);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, 9);
  return bytes;
}

/** It sets the initial window to 0, so that the server cannot send any response body. */
export const PREFACE: Uint8Array = Buffer.concat([
  Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
  frame(FrameType.SETTINGS, 0, 0, [0, 4, 0, 0, 0, 0]),
]);

/** Opens the client's nth stream with `POST /`. `authorization` must be shorter than 127 bytes. */
export function openStream(n: number, authorization = "", flags: number = END_HEADERS): Uint8Array {
  const literal = (text: string) => [text.length, ...Buffer.from(text)];
  // The numbers refer to HPACK's static table (RFC 7541, appendix A).
  const block = [0x83, 0x86, 0x84, 0x01, ...literal("localhost")];
  if (authorization !== "") block.push(0x0f, 0x08, ...literal(authorization));
  return frame(FrameType.HEADERS, flags, 2 * n + 1, block);
}

export function repeated(count: number, build: (n: number) => Uint8Array): Uint8Array {
  return Buffer.concat(Array.from({ length: count }, (_, n) => build(n)));
}
