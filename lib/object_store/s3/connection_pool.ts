/** A keep-alive agent for `node:http` whose connections use the project's TLS client (ADR 15). */
import { Agent, type ClientRequest, type ClientRequestArgs } from "node:http";
import type { Duplex } from "node:stream";
import type { Clock, Timer } from "../../async/clock.ts";
import { connectTo } from "../../net/http_client.ts";
import { streamOver } from "../../tls/tls_stream.ts";

/** The callers of a store bound the number of concurrent requests, and so of busy connections. */
const IDLE_CONNECTIONS_MAX = 32;
/** Shorter than the 20 seconds after which Amazon S3 closes an idle connection. */
export const IDLE_TIMEOUT_MS = 15_000;

export interface PooledRequestOptions extends ClientRequestArgs {
  /** Aborts the connection attempt that this request starts. */
  readonly connectSignal?: AbortSignal;
}

interface Connection {
  readonly plain: Deno.TcpConn;
  idleTimer: Timer | null;
}

export class ConnectionPool extends Agent {
  private readonly connections = new WeakMap<Duplex, Connection>();
  private readonly reusers = new WeakSet<ClientRequest>();

  constructor(
    private readonly origin: URL,
    private readonly readAuthorities: () => Promise<string | null>,
    private readonly clock: Clock,
  ) {
    super({ keepAlive: true, maxFreeSockets: IDLE_CONNECTIONS_MAX });
  }

  override createConnection(
    { connectSignal }: PooledRequestOptions,
    done?: (error: Error | null, stream: Duplex) => void,
  ): Duplex {
    this.connect(connectSignal!).then(
      (stream) => done!(null, stream),
      (error) => done!(error, undefined as never),
    );
    // Without a result, the agent waits for `done`. Its type declaration omits this case.
    return undefined as never;
  }

  /** An idle connection does not keep the process alive. */
  override keepSocketAlive(stream: Duplex): boolean {
    const connection = this.connections.get(stream)!;
    connection.plain.unref();
    connection.idleTimer = this.clock.schedule(IDLE_TIMEOUT_MS, () => stream.destroy());
    return true;
  }

  /**
   * This clears `request.reusedSocket`. If it is set and the connection breaks, the runtime
   * silently repeats the request, even a PUT, and without the body that was already written.
   */
  override reuseSocket(stream: Duplex, request: ClientRequest): void {
    this.connections.get(stream)!.idleTimer?.cancel();
    super.reuseSocket(stream, request);
    request.reusedSocket = false;
    this.reusers.add(request);
  }

  hasReusedConnection(request: ClientRequest): boolean {
    return this.reusers.has(request);
  }

  private async connect(signal: AbortSignal): Promise<Duplex> {
    const authorities = this.origin.protocol === "https:" ? await this.readAuthorities() : null;
    const tls = { authorities, identity: null, checksHost: true };
    const { socket, plain } = await connectTo(this.origin, tls, signal);
    plain.setNoDelay(true);
    const stream = Object.assign(streamOver(socket), { ref: () => plain.ref() });
    const connection: Connection = { plain, idleTimer: null };
    this.connections.set(stream, connection);
    stream.on("end", () => stream.destroy());
    stream.on("close", () => connection.idleTimer?.cancel());
    return stream;
  }
}
