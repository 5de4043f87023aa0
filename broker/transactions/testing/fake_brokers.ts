/** Fake peer connections: each request stays pending until the test completes it. */
import { inNextIteration } from "../../../lib/async/clock.ts";
import { PeerUnreachableError } from "../../../peers/peer_unreachable_error.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";

export interface PendingRequest<Q extends Fields, S extends Fields> {
  readonly to: number;
  readonly body: Draft<Message<Q>>;
  /**
   * Whether the request fails early if the peer is unresponsive; undefined for the API's default.
   */
  readonly failFast?: boolean;
  respond(body: Decoded<Message<S>>): void;
  /** Fails the request with a lost connection. */
  disconnect(): void;
}

export class FakeBrokers<Q extends Fields, S extends Fields> {
  readonly requests: PendingRequest<Q, S>[] = [];

  constructor(private readonly expected: Api<Q, S>) {}

  readonly request = <OtherQ extends Fields, OtherS extends Fields>(
    to: number,
    api: Api<OtherQ, OtherS>,
    body: Draft<Message<OtherQ>>,
    failFast?: boolean,
  ): Promise<Decoded<Message<OtherS>>> => {
    if (api.key !== this.expected.key) throw new Error(`unexpected ${api.name} request`);
    return new Promise((resolve, reject) => {
      this.requests.push({
        to,
        body: body as unknown as Draft<Message<Q>>,
        failFast,
        respond: (response) => resolve(response as unknown as Decoded<Message<OtherS>>),
        disconnect: () => reject(new PeerUnreachableError(`lost connection to node ${to}`)),
      });
    });
  };
}

/** Waits one event loop iteration, so that deferred callbacks run. */
export const nextIteration = () => new Promise<void>(inNextIteration);
