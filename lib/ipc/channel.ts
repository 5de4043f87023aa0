/**
 * Remote procedure calls in both directions over a pipe. Calls start in the order in which they were
 * sent, and complete in any order. Arguments and results must be plain values (`values.ts`).
 */
import { systemClock } from "../async/clock.ts";
import { TimeSlicer } from "../async/time_slicer.ts";
import { encodeFrame, type Frame, FrameDecoder } from "./frames.ts";
import type { Pipe } from "./pipe.ts";

const NO_BYTES = new Uint8Array(0);

/** The channel closed before a call completed. The call may have had its effect. */
export class ChannelClosedError extends Error {
  override name = "ChannelClosedError";
}

/** Converts thrown values to plain ones and back. */
export interface ErrorCodec {
  encode(error: unknown): unknown;
  decode(encoded: unknown): unknown;
}

type Method = (...args: never[]) => unknown;
type Methods<T> = { readonly [K in keyof T]: Method };

type Message = readonly [
  kind: "call" | "notify" | "result" | "error",
  id: number,
  method: string,
  payload: unknown,
];

/** A byte array that is the payload, or its last element, travels in the raw part of the frame. */
function toFrame([kind, id, method, payload]: Message): Frame {
  if (payload instanceof Uint8Array) {
    return { value: [kind, id, method, null, "all"], bytes: payload };
  }
  if (Array.isArray(payload) && payload.at(-1) instanceof Uint8Array) {
    return { value: [kind, id, method, payload.slice(0, -1), "last"], bytes: payload.at(-1) };
  }
  return { value: [kind, id, method, payload, "none"], bytes: NO_BYTES };
}

function toMessage({ value, bytes }: Frame): Message {
  const [kind, id, method, payload, raw] = value as [...Message, "all" | "last" | "none"];
  if (raw === "last") (payload as unknown[]).push(bytes);
  return [kind, id, method, raw === "all" ? bytes : payload];
}

/** `Remote` declares the methods that the other side serves. */
export class Channel<Remote extends Methods<Remote>> {
  private readonly pending = new Map<number, PromiseWithResolvers<unknown>>();
  private lastId = 0;
  isClosed = false;

  constructor(private readonly pipe: Pipe, private readonly errors: ErrorCodec) {}

  /** Rejects with what the method throws, or with `ChannelClosedError`. */
  call<K extends keyof Remote & string>(
    method: K,
    ...args: Parameters<Remote[K]>
  ): Promise<Awaited<ReturnType<Remote[K]>>> {
    const call = Promise.withResolvers<unknown>();
    const id = ++this.lastId;
    try {
      if (this.isClosed) throw new ChannelClosedError("the channel is closed");
      this.send(["call", id, method, args]);
      this.pending.set(id, call);
    } catch (error) {
      call.reject(error);
    }
    return call.promise as Promise<Awaited<ReturnType<Remote[K]>>>;
  }

  /** Calls a synchronous method without waiting for it. Does nothing if the channel is closed. */
  notify<K extends keyof Remote & string>(method: K, ...args: Parameters<Remote[K]>): void {
    this.send(["notify", 0, method, args]);
  }

  private send(message: Message): void {
    if (this.isClosed) return;
    for (const chunk of encodeFrame(toFrame(message))) this.pipe.write(chunk);
  }

  /**
   * Serves the other side's calls until the channel closes. Closes it and rejects if the stream is
   * corrupt or a notification throws. With `isPaced`, a burst of messages does not block other I/O.
   */
  async serve<Local extends Methods<Local>>(
    methods: Local,
    { isPaced = false } = {},
  ): Promise<void> {
    // The pipe is real even if the program's clock is simulated.
    const slicer = isPaced ? new TimeSlicer(systemClock) : null;
    const decoder = new FrameDecoder();
    try {
      for await (const chunk of this.pipe.incoming) {
        for (const frame of decoder.decode(chunk)) {
          if (slicer !== null) await slicer.turn();
          if (this.isClosed) return;
          this.dispatch(toMessage(frame), methods);
        }
      }
    } finally {
      this.close();
    }
  }

  private dispatch([kind, id, method, payload]: Message, methods: object): void {
    const run = () => (methods as Record<string, Method>)[method](...payload as never[]);
    if (kind === "notify") return void run();
    if (kind === "call") return void this.respond(id, run);
    const call = this.pending.get(id)!;
    this.pending.delete(id);
    if (kind === "result") call.resolve(payload);
    else call.reject(this.errors.decode(payload));
  }

  private async respond(id: number, run: () => unknown): Promise<void> {
    try {
      this.send(["result", id, "", await run()]);
    } catch (error) {
      this.send(["error", id, "", this.errors.encode(error)]);
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.pipe.close();
    for (const { reject } of this.pending.values()) {
      reject(new ChannelClosedError("the channel is closed"));
    }
    this.pending.clear();
  }
}

/** For a call whose outcome no longer matters once the other side is gone. Rethrows other errors. */
export function ignoreClosed(error: unknown): void {
  if (!(error instanceof ChannelClosedError)) throw error;
}
