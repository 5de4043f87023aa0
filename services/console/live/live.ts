/** Manages the live WebSocket connections and their subscriptions. */
import type { Caller, ExchangeContext, ServiceHost, ServiceSocket } from "../../host.ts";
import { explainInvalid } from "../../http/invalid_input.ts";
import { every, type Timer } from "../../../lib/async/clock.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import type { KafkaError } from "../../../protocol/errors.ts";
import { LiveRequest, type Subscribe } from "../api/live.ts";
import { type Channel, type ChannelContext, withReadAccessCheck } from "./channel.ts";
import { PollingChannel, type ResponseBody } from "./polling_channel.ts";
import { SocketSender } from "./socket_sender.ts";
import { RecordsChannel } from "./records_channel.ts";

const CONNECTIONS_MAX = 64;
/** Per connection. */
const CHANNELS_MAX = 32;
const REQUEST_CHARACTERS_MAX = 256 * 1024;

/**
 * An idle connection sends heartbeats at this interval, so that both sides can detect a dead peer.
 */
const HEARTBEAT_MS = 15_000;

/** The close code for a server shutdown (RFC 6455). */
const GOING_AWAY = 1001;
/** The close code for a credential that is no longer valid (RFC 6455). */
const POLICY_VIOLATION = 1008;

export interface LiveError {
  readonly name: string;
  readonly message: string;
}

export interface LiveOptions {
  readonly serviceHost: ServiceHost;
  /** Returns the current REST response for a GET of a path relative to `/api/v1`. */
  readonly get: (path: string, query: Subscribe["query"], caller: Caller) => Promise<ResponseBody>;
  /** Converts the error that ended a channel to what the client receives. */
  readonly errorOf: (error: unknown, channel: string) => LiveError;
}

/**
 * The channels that mirror a REST resource: its path, and for lists the field that identifies an
 * item.
 */
const POLLED_RESOURCES: {
  readonly [kind: string]: readonly [path: string, nameField: string | null];
} = {
  topics: ["/topics", "name"],
  topic: ["/topics/", null],
  groups: ["/groups", "groupId"],
  group: ["/groups/", null],
  metrics: ["/history", null],
};

export class Live {
  private readonly connections = new Set<LiveConnection>();
  private heartbeats: Timer | null = null;

  constructor(readonly options: LiveOptions) {}

  get isFull(): boolean {
    return this.connections.size >= CONNECTIONS_MAX;
  }

  /** Upgrades a request to a WebSocket. The caller must check `isFull` first. */
  connect({ caller, upgradeWebSocket }: ExchangeContext): Response {
    const { socket, response } = upgradeWebSocket();
    const connection = new LiveConnection(this.options, caller, socket);
    this.connections.add(connection);
    this.heartbeats ??= every(this.options.serviceHost.clock, HEARTBEAT_MS, () => {
      for (const each of this.connections) each.sendHeartbeatIfIdle();
    });
    socket.onmessage = ({ data }) => connection.onMessage(data);
    socket.onclose = () => {
      connection.close();
      this.connections.delete(connection);
      if (this.connections.size > 0) return;
      this.heartbeats?.cancel();
      this.heartbeats = null;
    };
    return response;
  }

  close(): void {
    for (const connection of this.connections) connection.shutDown();
  }
}

class LiveConnection {
  private readonly sender: SocketSender;
  private readonly channels = new Map<string, Channel>();
  private readonly unwatch: () => void;

  constructor(
    private readonly options: LiveOptions,
    private readonly caller: Caller,
    socket: ServiceSocket,
  ) {
    this.sender = new SocketSender(socket, options.serviceHost.clock);
    this.unwatch = options.serviceHost.watchAccess(caller, null, (error) => this.onRevoked(error));
  }

  private onRevoked({ errorName, detail }: KafkaError): void {
    this.close();
    this.sendError(null, { name: errorName, message: `${detail}.` });
    this.sender.close(POLICY_VIOLATION, "the credential is no longer valid");
  }

  sendHeartbeatIfIdle(): void {
    if (this.sender.idleMs >= HEARTBEAT_MS) this.sender.send({ type: "heartbeat" });
  }

  onMessage(data: unknown): void {
    // A client can keep sending instead of completing the closing handshake.
    if (!this.sender.isOpen) return;
    try {
      const request = parseRequest(data);
      if ("unsubscribe" in request) this.unsubscribe(request.unsubscribe);
      else this.subscribe(request);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.sendError(null, { name: "INVALID_REQUEST", message: error.message });
    }
  }

  private sendError(channel: string | null, error: LiveError): void {
    this.sender.send({ type: "error", channel, error });
  }

  private unsubscribe(channel: string): void {
    this.channels.get(channel)?.close();
    this.channels.delete(channel);
  }

  private subscribe(request: Subscribe): void {
    const { subscribe: channel } = request;
    this.unsubscribe(channel);
    if (this.channels.size >= CHANNELS_MAX) {
      throw new RequestError(
        `A connection can have at most ${CHANNELS_MAX} channels. Unsubscribe from one first.`,
      );
    }
    const { serviceHost } = this.options;
    const context = { channel, serviceHost, caller: this.caller, receiver: this.sender };
    this.run(channel, () => this.open(context, request));
  }

  private async run(name: string, open: () => Channel): Promise<void> {
    let channel: Channel | null = null;
    try {
      channel = open();
      this.channels.set(name, channel);
      await channel.run();
    } catch (error) {
      // Do not report the error if the client has unsubscribed or resubscribed.
      if (channel !== null && this.channels.get(name) !== channel) return;
      this.channels.delete(name);
      this.sendError(name, this.options.errorOf(error, name));
    } finally {
      channel?.close();
    }
  }

  private open(context: ChannelContext, request: Subscribe): Channel {
    const [, kind, name = ""] = /^(\w+)(?::([^]*))?$/.exec(context.channel)!;
    if (kind === "records") {
      return withReadAccessCheck(new RecordsChannel(context, name, request), context, name);
    }
    const [path, nameField] = POLLED_RESOURCES[kind];
    const poll = () =>
      this.options.get(path + encodeURIComponent(name), request.query, this.caller);
    return new PollingChannel(context, { poll, nameField });
  }

  /** Closes the connection because the node is shutting down. */
  shutDown(): void {
    this.close();
    this.sender.close(GOING_AWAY, "the node is shutting down");
  }

  close(): void {
    this.unwatch();
    for (const channel of this.channels.values()) channel.close();
    this.channels.clear();
  }
}

class RequestError extends Error {
  override name = "RequestError";
}

/** Throws `RequestError`. */
function parseRequest(data: unknown) {
  if (typeof data !== "string" || data.length > REQUEST_CHARACTERS_MAX) {
    throw new RequestError(
      'A request must be a JSON text message, such as {"subscribe":"records:orders"}.',
    );
  }
  let json: unknown;
  try {
    json = parsePlainJson(data);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new RequestError(`The request is not valid JSON: ${error.message}.`);
  }
  const parsed = LiveRequest.safeParse(json);
  if (parsed.success) return parsed.data;
  throw new RequestError(`${explainInvalid(LiveRequest, json).message}.`);
}
