/** Carries the SASL requests of a new client connection. */
import type { Socket } from "../../lib/net/sockets.ts";
import { decodeFrame, encodeFrame } from "../../peers/frames.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { foreignResponse } from "../../protocol/foreign_response.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { SaslTransport } from "./client_authentication.ts";

/** The maximum size of a SASL response. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** Sends one request at a time on a socket that has no read loop yet. */
export class SocketTransport implements SaslTransport {
  private correlationId = 0;

  constructor(private readonly socket: Socket) {}

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const writer = new Writer();
    const header = { correlationId: this.correlationId++, clientId: null };
    encodeFrame(api, version, header, body, writer);
    const bytes = writer.copy();
    for (let sent = 0; sent < bytes.length;) {
      sent += await this.socket.write(bytes.subarray(sent));
    }
    const length = new DataView((await this.read(4)).buffer).getInt32(0);
    if (length < 4 || length > RESPONSE_BYTES_MAX) {
      const foreign = foreignResponse(length);
      if (foreign !== null) throw new Error(`it ${foreign}`);
      throw new Error(`invalid response size during authentication: ${length} bytes`);
    }
    return decodeFrame(api, version, await this.read(length));
  }

  private async read(length: number): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const read = await this.socket.read(bytes.subarray(at));
      if (read === null) {
        const isFirstRequest = this.correlationId === 1;
        const hint = isFirstRequest ? "; if its listener uses TLS, use SASL_SSL" : "";
        throw new Error(`the server closed the connection during authentication${hint}`);
      }
      at += read;
    }
    return bytes;
  }
}
