/**
 * A connection to another node on behalf of a caller that authenticated only to this node. ACLs,
 * quotas and auditing are applied locally, and requests are sent with this node's credentials.
 */
import { ConnectionError } from "../../peers/connection.ts";
import type { PeerConnection } from "../../peers/peer_connections.ts";
import { withDefaults } from "../../protocol/codec/defaults.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { failed, throttled } from "../../broker/dispatch/handle_request.ts";
import type { RequestContext } from "../../broker/dispatch/api_handler.ts";
import { apiEntry, protectedHandler } from "../../broker/dispatch/api_table.ts";
import type { Client } from "../../broker/network/client.ts";
import { messageBytes } from "../../broker/network/response.ts";
import { RequestThrottle } from "../../broker/quotas/request_throttle.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import { waitWhileMuted } from "./local_connection.ts";
import { usesShareSession } from "./share_sessions.ts";

export interface RemoteConnectionOptions {
  readonly connection: PeerConnection;
  /** Returns the connection to the pool. */
  readonly release: (connection: PeerConnection) => void;
  readonly client: () => Client;
  readonly services: Services;
}

export class RemoteConnection implements PeerConnection {
  constructor(private readonly options: RemoteConnectionOptions) {}

  private inFlight = 0;
  private hasShareSession = false;
  private isReleased = false;

  get isClosed(): boolean {
    return this.isReleased || this.options.connection.isClosed;
  }

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const entry = apiEntry(api.key)!;
    if (entry.module?.isLoaded === false) await entry.module.load();
    if (this.isReleased) throw new ConnectionError("the connection is closed");
    const { connection, services } = this.options;
    const client = this.options.client();
    const { handler: baseHandler } = entry;
    const request = withDefaults(api.request, body);
    const throttle = this.throttleOf(api, version, request as Draft<Message>, client);
    const context: RequestContext = {
      services,
      client,
      clientId: client.clientId,
      version,
      throttle,
      isRelayed: true,
    };
    const handler = protectedHandler({
      ...baseHandler,
      handle: async (request) => {
        this.inFlight++;
        this.hasShareSession ||= usesShareSession(api);
        try {
          const limited = throttle === null ? request : withinQuota(api, request, throttle);
          const response = await connection.request(api, version, limited as Draft<Message<Q>>);
          if (isFetch(api)) {
            throttle?.recordRemoteFetch(messageBytes(api.response, version, response));
          }
          return response;
        } finally {
          this.inFlight--;
        }
      },
    });
    let response: Draft<Message> | null;
    try {
      const pending = handler.handle(request, context);
      throttle?.markHandled();
      response = await pending;
    } catch (error) {
      if (connection.isClosed) throw error;
      response = failed(handler, error, request, context);
    }
    if (throttle !== null) response = throttled(baseHandler, throttle, response);
    await waitWhileMuted(client, services.clock);
    return withDefaults(api.response, (response ?? {}) as Draft<Message<S>>);
  }

  /**
   * Returns the caller's throttle, or null if quotas are disabled or the caller is the node itself.
   */
  private throttleOf(
    { key, request: message }: Api,
    version: number,
    request: Draft<Message>,
    client: Client,
  ): RequestThrottle | null {
    const { quotas, clock } = this.options.services;
    if (!quotas.areEnabled || client.isNode) return null;
    // Only the size of Produce requests counts against a quota.
    const bytes = key === Produce.key ? messageBytes(message, version, request) : 0;
    return new RequestThrottle(quotas, client, client.clientId, bytes, clock);
  }

  close(): void {
    if (this.isReleased) return;
    this.isReleased = true;
    const { connection, release } = this.options;
    // In-flight requests would block the next user of the connection, and a share session would keep its locks.
    if (this.inFlight > 0 || this.hasShareSession) connection.close();
    else release(connection);
  }
}

const isFetch = ({ name }: { readonly name: string }) =>
  name === Fetch.name || name === "ShareFetch";

/** Caps a fetch's `maxBytes` at what the client's quota allows in one response. */
function withinQuota<T extends object>(api: Api, request: T, throttle: RequestThrottle): T {
  if (!isFetch(api)) return request;
  const { maxBytes } = request as { maxBytes?: number };
  return { ...request, maxBytes: Math.min(maxBytes!, throttle.fetchBytesMax) };
}
