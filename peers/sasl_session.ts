/**
 * Re-authenticates a connection in place (KIP-368). A broker closes a connection if it reads any other request after
 * the session has expired, so an idle connection re-authenticates before its next request, as in Java.
 */
import { type Clock, sleep } from "../lib/async/clock.ts";
import { SerialQueue } from "../lib/async/serial_queue.ts";
import type { SessionSocket } from "../lib/net/sockets.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../protocol/schema/schema.ts";

/** A session is renewed after this fraction of its lifetime. */
const RENEWAL_RATIO = 0.8;

/** Brokers reject a second re-authentication within one second. */
const REAUTH_INTERVAL_MS_MIN = 1_050;

/** Sends requests over a connection, one at a time. */
export interface SaslTransport {
  request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>>;
}

/** Authenticates with current credentials. Returns the session lifetime in milliseconds, or 0 if it is unlimited. */
export type Authenticate = (transport: SaslTransport) => Promise<number>;

export type RenewableSocket = SessionSocket & { readonly authenticate?: Authenticate };

export interface SaslSessionOptions {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly reauthenticate: () => Promise<number>;
}

export class SaslSession {
  private readonly requests = new SerialQueue();
  /** A broker responds in order, so no request is in flight once this has settled. */
  private lastResponse: Promise<void> = Promise.resolve();
  private renewalDueMs: number;
  private renewedMs = -Infinity;

  /** `startMs` precedes the authentication, so the session cannot expire earlier than expected. */
  constructor(private readonly options: SaslSessionOptions, startMs: number, sessionMs: number) {
    this.renewalDueMs = startMs + sessionMs * RENEWAL_RATIO;
  }

  /**
   * Calls `write`, in order, once the broker will read the request within a valid session. `settled` must resolve
   * when the request has its response or has failed.
   */
  send(write: () => Promise<void>, settled?: Promise<void>): Promise<void> {
    const { clock, requestTimeoutMs } = this.options;
    return this.requests.run(async () => {
      // Behind a long poll, the broker could read this request only after the session has expired.
      if (clock.monotonic() + requestTimeoutMs >= this.renewalDueMs) await this.lastResponse;
      if (clock.monotonic() >= this.renewalDueMs) await this.renew();
      this.lastResponse = settled ?? this.lastResponse;
      await write();
    });
  }

  private async renew(): Promise<void> {
    const { clock, reauthenticate } = this.options;
    const delayMs = this.renewedMs + REAUTH_INTERVAL_MS_MIN - clock.monotonic();
    if (delayMs > 0) await sleep(clock, delayMs);
    const startMs = clock.monotonic();
    const sessionMs = await reauthenticate();
    this.renewedMs = clock.monotonic();
    this.renewalDueMs = sessionMs === 0 ? Infinity : startMs + sessionMs * RENEWAL_RATIO;
  }
}
