/** A test client for the live WebSocket. */
import type { LiveMessage, LiveRecords, LiveRequest } from "../../api/live.ts";

export class LiveClient implements AsyncDisposable {
  private readonly messages: LiveMessage[] = [];
  private wake = () => {};
  readonly closed: Promise<number>;

  private constructor(private readonly socket: WebSocket) {
    const closed = Promise.withResolvers<number>();
    this.closed = closed.promise;
    socket.onmessage = ({ data }) => {
      this.messages.push(JSON.parse(data));
      this.wake();
    };
    socket.onclose = ({ code }) => {
      closed.resolve(code);
      this.wake();
    };
  }

  static async connect(httpUrl: string): Promise<LiveClient> {
    const socket = new WebSocket(`${httpUrl.replace(/^http/, "ws")}/api/v1/live`);
    const client = new LiveClient(socket);
    await new Promise((resolve, reject) => {
      socket.onopen = resolve;
      socket.onerror = () => reject(new Error("the WebSocket connection was rejected"));
    });
    return client;
  }

  send(request: LiveRequest | string): void {
    this.socket.send(typeof request === "string" ? request : JSON.stringify(request));
  }

  /** Returns the next message of a type, skipping other messages. Throws on an error message. */
  async next<M extends LiveMessage>(type: M["type"]): Promise<M> {
    for (;;) {
      const message = this.messages.shift();
      if (message?.type === type) return message as M;
      if (message?.type === "error") throw new Error(JSON.stringify(message));
      if (message !== undefined) continue;
      if (this.socket.readyState === WebSocket.CLOSED) throw new Error("the WebSocket is closed");
      await new Promise<void>((resolve) => this.wake = resolve);
    }
  }

  /** Collects messages until they contain at least `count` records. */
  async records(count: number): Promise<LiveRecords[]> {
    const messages: LiveRecords[] = [];
    for (let found = 0; found < count; found += messages.at(-1)!.items.length) {
      messages.push(await this.next<LiveRecords>("records"));
    }
    return messages;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.socket.close();
    await this.closed;
  }
}
