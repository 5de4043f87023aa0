/** The WebSockets of live pages: who is connected, and what he is told of. */
import type { Caller, ServiceHost } from "../../host.ts";
import { every, type Timer } from "../../../lib/async/clock.ts";
import type { KafkaError } from "../../../protocol/errors.ts";
import { LiveRequest, type Subscribe } from "../api/live.ts";
import { type Channel, type ChannelContext, whileReadable } from "./channel.ts";
import { type Answer, NumbersChannel } from "./numbers_channel.ts";
import { Outlet } from "./outlet.ts";
import { RecordsChannel } from "./records_channel.ts";

const CONNECTIONS_MAX = 64;
/** Of one connection. */
const CHANNELS_MAX = 32;
/** A request's length, in characters. */
const REQUEST_CHARACTERS_MAX = 256 * 1024;

/** Something is sent at least so often, in milliseconds, so that both sides know that the other is there. */
const HEARTBEAT_MS = 15_000;

/** How WebSockets say that a node ends (RFC 6455). */
const GOING_AWAY = 1001;
/** The close code for a credential that is no longer valid (RFC 6455). */
const POLICY_VIOLATION = 1008;

export interface LiveError {
  readonly name: string;
  readonly message: string;
}

export interface LiveOptions {
  readonly surface: ServiceHost;
  /** What REST answers to a GET of a path below `/api/v1` now. */
  readonly get: (path: string, query: Subscribe["query"], asker: Caller) => Promise<Answer>;
  /** How an error is told that has ended a channel. */
  readonly errorOf: (error: unknown, channel: string) => LiveError;
}

/** The lists and things that are told as REST has them, and by what their entries are named. */
const NUMBERS: { readonly [kind: string]: readonly [path: string, nameField: string | null] } = {
  topics: ["/topics", "name"],
  topic: ["/topics/", null],
  groups: ["/groups", "groupId"],
  group: ["/groups/", null],
  metrics: ["/history", null],
};

export class Live {
  private readonly connections = new Set<Connection>();
  private heartbeats: Timer | null = null;

  constructor(readonly options: LiveOptions) {}

  get isFull(): boolean {
    return this.connections.size >= CONNECTIONS_MAX;
  }

  /** Answers a request for a WebSocket, which there must be room for. */
  connect(request: Request, asker: Caller): Response {
    const { socket, response } = Deno.upgradeWebSocket(request);
    const connection = new Connection(this.options, asker, socket);
    this.connections.add(connection);
    this.heartbeats ??= every(this.options.surface.clock, HEARTBEAT_MS, () => {
      for (const each of this.connections) each.beat();
    });
    socket.onmessage = ({ data }) => connection.hear(data);
    socket.onclose = () => {
      connection.close();
      this.connections.delete(connection);
      if (this.connections.size > 0) return;
      this.heartbeats?.cancel();
      this.heartbeats = null;
    };
    // What is wrong with a connection ends it.
    socket.onerror = (event) => event.preventDefault();
    return response;
  }

  close(): void {
    for (const connection of this.connections) connection.end();
  }
}

class Connection {
  private readonly outlet: Outlet;
  private readonly channels = new Map<string, Channel>();
  private readonly unwatch: () => void;

  constructor(
    private readonly options: LiveOptions,
    private readonly asker: Caller,
    socket: WebSocket,
  ) {
    this.outlet = new Outlet(socket, options.surface.clock);
    this.unwatch = options.surface.watchAccess(asker, null, (error) => this.revoked(error));
  }

  private revoked({ errorName, detail }: KafkaError): void {
    this.close();
    this.tell(null, { name: errorName, message: `${detail}.` });
    this.outlet.close(POLICY_VIOLATION, "the credential is no longer valid");
  }

  beat(): void {
    if (this.outlet.quietMs >= HEARTBEAT_MS) this.outlet.send({ type: "heartbeat" });
  }

  hear(data: unknown): void {
    // A client can keep sending instead of completing the closing handshake.
    if (!this.outlet.isOpen) return;
    try {
      const request = requestOf(data);
      if ("unsubscribe" in request) this.unsubscribe(request.unsubscribe);
      else this.subscribe(request);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.tell(null, { name: "INVALID_REQUEST", message: error.message });
    }
  }

  private tell(channel: string | null, error: LiveError): void {
    this.outlet.send({ type: "error", channel, error });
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
        `One connection has at most ${CHANNELS_MAX} channels; leave some first.`,
      );
    }
    const { surface } = this.options;
    const context = { channel, surface, asker: this.asker, outlet: this.outlet };
    this.run(channel, () => this.open(context, request));
  }

  private async run(name: string, open: () => Channel): Promise<void> {
    let channel: Channel | null = null;
    try {
      channel = open();
      this.channels.set(name, channel);
      await channel.run();
    } catch (error) {
      // Whoever has left it, or has subscribed anew, is not told.
      if (channel !== null && this.channels.get(name) !== channel) return;
      this.channels.delete(name);
      this.tell(name, this.options.errorOf(error, name));
    } finally {
      channel?.close();
    }
  }

  private open(context: ChannelContext, request: Subscribe): Channel {
    const [, kind, name = ""] = /^(\w+)(?::([^]*))?$/.exec(context.channel)!;
    if (kind === "records") {
      return whileReadable(new RecordsChannel(context, name, request), context, name);
    }
    const [path, nameField] = NUMBERS[kind];
    const look = () => this.options.get(path + encodeURIComponent(name), request.query, this.asker);
    return new NumbersChannel(context, { look, nameField });
  }

  /** The node ends. */
  end(): void {
    this.close();
    this.outlet.close(GOING_AWAY, "the node ends");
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
function requestOf(data: unknown) {
  if (typeof data !== "string" || data.length > REQUEST_CHARACTERS_MAX) {
    throw new RequestError('A request is JSON text, such as {"subscribe":"records:orders"}.');
  }
  let json: unknown;
  try {
    json = JSON.parse(data);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new RequestError(`The request is not valid JSON: ${error.message}.`);
  }
  const parsed = LiveRequest.safeParse(json);
  if (parsed.success) return parsed.data;
  throw new RequestError(wordsOf(parsed.error.issues));
}

type Issue = { readonly path: readonly PropertyKey[]; readonly message: string };

/** The first thing that is wrong; of what has several forms, with the one that comes nearest. */
function wordsOf(issues: readonly Issue[]): string {
  const [issue] = issues;
  const forms = "errors" in issue ? issue.errors as Issue[][] : [];
  const nearest = forms.toSorted((a, b) => depth(b) - depth(a))[0];
  if (nearest?.length > 0) return wordsOf(nearest);
  const place = issue.path.join(".");
  return place === "" ? `${issue.message}.` : `${place}: ${issue.message}.`;
}

const depth = (issues: readonly Issue[]) => Math.max(...issues.map(({ path }) => path.length));
