/**
 * A connection to the floor starts with a byte that selects its role, which the node acknowledges.
 * It then carries length-prefixed frames, one at a time.
 */
import type { Buffer } from "node:buffer";
import type { Socket } from "../../lib/net/sockets.ts";
import { connectAsNode } from "./certificates.ts";

export const HOST = "127.0.0.1";
export const Role = { PRODUCER: 0, CONSUMER: 1, LEADER: 2 } as const;
export const CHUNK_BYTES_MAX = 256 * 1024;
export const LENGTH_BYTES = 4;
export const ACK = new Uint8Array(1);

export async function writeAll(socket: Socket, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length;) at += await socket.write(bytes.subarray(at));
}

/** Connections stay open until the nodes are killed, so this throws at the end of the stream. */
export async function readSome(socket: Socket, target: Uint8Array): Promise<number> {
  const length = await socket.read(target);
  if (length === null) throw new Error("a connection of the floor was closed");
  return length;
}

/** Only one frame is in flight, so a read never includes the start of the next one. */
export async function readFrame(socket: Socket, buffer: Buffer): Promise<Uint8Array> {
  let end = 0;
  while (end < LENGTH_BYTES + buffer.readUInt32BE()) {
    end += await readSome(socket, buffer.subarray(end));
  }
  return buffer.subarray(0, end);
}

/** Sends the bytes and waits for their acknowledgment. */
export async function request(socket: Socket, bytes: Uint8Array): Promise<void> {
  await writeAll(socket, bytes);
  await readSome(socket, ACK);
}

export async function connectAs(role: number, port: number): Promise<Socket> {
  const socket = await connectAsNode({ hostname: HOST, port });
  await request(socket, Uint8Array.of(role));
  return socket;
}
