/**
 * Authentication before KIP-152: after SaslHandshake v0, SASL messages are sent without Kafka
 * headers.
 */
import type { Json } from "../../../../protocol/codec/json.ts";
import { Writer } from "../../../../protocol/codec/writer.ts";
import { encodeFrame } from "../../../../peers/frames.ts";
import { Metadata } from "../../../../protocol/messages/03_metadata.ts";
import { SaslHandshake } from "../../../../protocol/messages/17_sasl_handshake.ts";
import type { Api, Draft, Fields, Message } from "../../../../protocol/schema/schema.ts";
import { bytesOf } from "./sasl_messages.ts";

const LENGTH_BYTES = 4;
const CLOSED = "(connection closed)";

/** Adds a length prefix. */
function framed(bytes: Uint8Array): Uint8Array {
  const frame = new Uint8Array(LENGTH_BYTES + bytes.length);
  new DataView(frame.buffer).setInt32(0, bytes.length);
  frame.set(bytes, LENGTH_BYTES);
  return frame;
}

function requestOf<Q extends Fields>(
  api: Api<Q, Fields>,
  version: number,
  body: Draft<Message<Q>>,
): Uint8Array {
  const writer = new Writer();
  encodeFrame(api, version, { correlationId: 7, clientId: "compat" }, body, writer);
  return writer.copy();
}

/** Reads exactly `length` bytes. Returns null if the connection closes first. */
async function read(socket: Deno.Conn, length: number): Promise<Uint8Array | null> {
  const bytes = new Uint8Array(length);
  for (let filled = 0; filled < length;) {
    const count = await socket.read(bytes.subarray(filled));
    if (count === null) return null;
    filled += count;
  }
  return bytes;
}

/**
 * Returns whether each message got a non-empty response. The content varies, so it is not compared.
 */
export async function legacyAuthentication(
  { host, port }: { readonly host: string; readonly port: number },
  mechanism: string,
  messages: readonly string[],
): Promise<Json> {
  const socket = await Deno.connect({ hostname: host, port });
  const frames = [
    requestOf(SaslHandshake, 0, { mechanism }),
    ...messages.map((message) => framed(bytesOf(message))),
    requestOf(Metadata, 1, { topics: [] }),
  ];
  const responses: Json[] = [];
  try {
    for (const frame of frames) {
      await socket.write(frame);
      const head = await read(socket, LENGTH_BYTES);
      const length = head === null ? null : new DataView(head.buffer).getInt32(0);
      if (length === null || await read(socket, length) === null) return [...responses, CLOSED];
      responses.push(length > 0);
    }
  } catch (error) {
    if (
      !(error instanceof Deno.errors.ConnectionReset || error instanceof Deno.errors.BrokenPipe)
    ) {
      throw error;
    }
    responses.push(CLOSED);
  } finally {
    socket.close();
  }
  return responses;
}
