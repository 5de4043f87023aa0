/** Serves a worker's requests to Kafka and to the schema registry, as the worker's principal. */
import { free } from "../../broker/network/buffer_pool.ts";
import type { Address } from "../../client/address.ts";
import type { RegistryResponse } from "../../client/schema_registry/registry_client.ts";
import { handOver } from "../../lib/ipc/pipe.ts";
import { ConnectionError } from "../../peers/connection.ts";
import type { Caller } from "../../services/host.ts";
import { REGISTRY } from "../../services/registry/mount.ts";
import type { ConnectorAccess } from "../host/connect_guard.ts";
import { isMasked } from "../host/fetch_guard.ts";
import type { FrameConnection } from "../host/frame_connection.ts";
import type { NodeParts } from "./node_parts.ts";
import "../host/preload_callers.ts";

/** The node stops reading from the worker while its requests exceed either limit. */
const IN_FLIGHT_BYTES_MAX = 64 * 1024 * 1024;
const IN_FLIGHT_REQUESTS_MAX = 4_096;
const CONNECTIONS_MAX = 10_000;

export interface WorkerIdentity {
  readonly caller: Caller;
  /** Absent for a job. */
  readonly connector?: ConnectorAccess;
  /** Whether it may read topics with masked fields. */
  readonly isMaskExempt?: boolean;
}

export class WorkerRequests {
  private readonly connections = new Map<number, FrameConnection>();
  private inFlightBytes = 0;
  private inFlightRequests = 0;
  private onCapacity: (() => void) | null = null;

  /** @param onBroken Called for a connection that has failed. */
  constructor(
    private readonly node: NodeParts,
    private readonly identity: WorkerIdentity,
    private readonly onBroken: (connection: number) => void,
  ) {}

  get isFull(): boolean {
    return this.inFlightBytes > IN_FLIGHT_BYTES_MAX ||
      this.inFlightRequests > IN_FLIGHT_REQUESTS_MAX;
  }

  /** Applies backpressure to the worker's output. Its writes block once the pipe is full. */
  async *throttle(incoming: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of incoming) {
      yield chunk;
      while (this.isFull) await new Promise<void>((resolve) => this.onCapacity = resolve);
    }
  }

  /** Throws if the worker has too many connections. */
  connect(id: number, address: Address, clientId: string): void {
    if (this.connections.size === CONNECTIONS_MAX) {
      throw new RangeError(`it opened more than ${CONNECTIONS_MAX} connections`);
    }
    const caller = { ...this.identity.caller, clientId };
    const identity = {
      ...this.identity,
      caller,
      appliesMasks: this.identity.isMaskExempt ?? false,
    };
    this.connections.set(id, this.node.host.frameConnection(address, identity));
  }

  /** `frame` must have its own buffer, which is freed. */
  async request(id: number, frame: Uint8Array): Promise<Uint8Array> {
    const connection = this.connections.get(id);
    if (connection === undefined) throw new ConnectionError("the connection is closed");
    try {
      const response = await this.counted(frame.length, connection.exchange(frame));
      // Left to the garbage collector, the frames of a busy source cause frequent full collections.
      free(frame);
      return handOver(response);
    } catch (error) {
      // The client negotiates versions again, because the other broker may have been replaced.
      if (connection.isBroken) this.onBroken(id);
      throw error;
    }
  }

  disconnect(id: number): void {
    this.connections.get(id)?.close();
    this.connections.delete(id);
  }

  isMasked(topic: string): boolean {
    const { caller, isMaskExempt: appliesMasks = false } = this.identity;
    return isMasked({ services: this.node.services, caller, appliesMasks }, topic);
  }

  async requestRegistry(path: string, body: string | null): Promise<RegistryResponse> {
    const url = new URL(`http://localhost${path}`);
    const headers = { "content-type": "application/json" };
    const request = new Request(url, body === null ? {} : { method: "POST", headers, body });
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const service = { path: REGISTRY.path, isHttp2: false };
    const context = { service, base: "", url, caller: this.identity.caller, ended };
    try {
      const pending = this.node.serviceRunner.handle(request, context);
      const response = await this.counted(body?.length ?? 0, pending);
      return { status: response.status, body: await response.text() };
    } finally {
      end();
    }
  }

  private async counted<T>(bytes: number, pending: Promise<T>): Promise<T> {
    this.inFlightBytes += bytes;
    this.inFlightRequests++;
    try {
      return await pending;
    } finally {
      this.inFlightBytes -= bytes;
      this.inFlightRequests--;
      this.onCapacity?.();
    }
  }

  close(): void {
    for (const id of this.connections.keys()) this.disconnect(id);
  }
}
