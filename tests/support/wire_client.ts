/** A low-level client for broker tests that sends requests and frames exactly as given. */
import { decode, encode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { isFlexible } from "../../protocol/codec/shape.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { RequestHeader, ResponseHeader } from "../../protocol/headers.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import type { Socket } from "../../lib/net/sockets.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";

/** The node closed the connection without a response. */
export class NoResponseError extends Error {
  override name = "NoResponseError";
  override message = "the node closed the connection without a response";
}

type WireSocket = Pick<Socket, "read" | "write" | "close" | "localAddr">;

export class WireClient implements Disposable {
  private correlationId = 0;
  private closed = false;

  private constructor(
    private readonly socket: WireSocket,
    private readonly clientId: string | null,
  ) {}

  static async connect(port: number, clientId: string | null = "test"): Promise<WireClient> {
    return new WireClient(await Deno.connect({ hostname: "127.0.0.1", port }), clientId);
  }

  /** Wraps an existing connection. */
  static over(socket: WireSocket, clientId: string | null = "test"): WireClient {
    return new WireClient(socket, clientId);
  }

  /** The local port, which identifies the connection in the node's log. */
  get localPort(): number {
    return this.socket.localAddr.port;
  }

  async sendBytes(bytes: Uint8Array): Promise<void> {
    for (let sent = 0; sent < bytes.length;) sent += await this.socket.write(bytes.subarray(sent));
  }

  /** Sends arbitrary bytes with a length prefix. */
  async sendFrame(content: Uint8Array): Promise<void> {
    const bytes = new Uint8Array(4 + content.length);
    new DataView(bytes.buffer).setInt32(0, content.length);
    bytes.set(content, 4);
    await this.sendBytes(bytes);
  }

  /** Encodes a request without its length prefix. */
  encode<Q extends Fields>(api: Api<Q>, version: number, body: Draft<Message<Q>>): Uint8Array {
    const writer = new Writer();
    const headerVersion = isFlexible(api.request, version) ? 2 : 1;
    encode(RequestHeader, headerVersion, {
      requestApiKey: api.key,
      requestApiVersion: version,
      correlationId: ++this.correlationId,
      clientId: this.clientId,
    }, writer);
    encode(api.request, version, body, writer);
    return writer.copy();
  }

  /** Sends a request without waiting for the response. Returns its correlation ID. */
  async send<Q extends Fields>(
    api: Api<Q>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<number> {
    const frame = this.encode(api, version, body);
    const { correlationId } = this;
    await this.sendFrame(frame);
    return correlationId;
  }

  /**
   * Returns the next response without its length prefix, or null if the node closed the connection.
   */
  async receiveFrame(): Promise<Uint8Array | null> {
    const length = await this.receiveBytes(4);
    if (length === null) return null;
    return await this.receiveBytes(new DataView(length.buffer).getInt32(0));
  }

  private async receiveBytes(length: number): Promise<Uint8Array<ArrayBuffer> | null> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const read = await this.socket.read(bytes.subarray(at)).catch(() => null);
      if (read === null) return null;
      at += read;
    }
    return bytes;
  }

  /** Returns the next response, which must be for the given API and version. */
  async receive<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
  ): Promise<{ correlationId: number; body: Decoded<Message<S>> }> {
    const frame = await this.receiveFrame();
    if (frame === null) throw new NoResponseError();
    const reader = new Reader(frame);
    const flexible = isFlexible(api.response, version);
    const headerVersion = flexible && api.key !== ApiVersions.key ? 1 : 0;
    const { correlationId } = decode(ResponseHeader, headerVersion, reader);
    const body = decode(api.response, version, reader);
    if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes left over`);
    return { correlationId, body };
  }

  /** Sends a request and waits for its response. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const sent = await this.send(api, version, body);
    const { correlationId, body: response } = await this.receive(api, version);
    if (correlationId !== sent) {
      throw new Error(`expected correlation ID ${sent}, got ${correlationId}`);
    }
    return response;
  }

  /** Returns true if the node closes the connection before it sends another response. */
  async isClosed(): Promise<boolean> {
    return await this.receiveFrame() === null;
  }

  /** Closes the connection. Idempotent. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.socket.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
