/** Clients with quotas, each with a previously unused client id. */
import { ClientConnection, ConnectionError } from "../../../../peers/connection.ts";
import { DescribeClientQuotas } from "../../../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../../../protocol/messages/49_alter_client_quotas.ts";
import type { Json } from "../../../../protocol/codec/json.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../../protocol/schema/schema.ts";
import { until } from "../dynamic_configs.ts";
import { describeRequest, type Target, TIMEOUT_MS } from "../target.ts";

/** The types and names of a quota entity. A null name is the default entity. */
export type QuotaEntity = readonly (readonly [type: string, name: string | null])[];

/** The user name of an unauthenticated client on both brokers. */
export const USER = "ANONYMOUS";

/** Tolerance for throttle times that depend on the time between requests. */
const TOLERANCE_MS = 1_000;

/** The initial measurement span of a rate, in seconds: all windows except the current one. */
const SPAN_S = 10;

let count = 0;

export class ThrottledClients {
  private readonly prefix = `throttled${Date.now().toString(36)}x${count++}.`;
  private readonly connections: ClientConnection[] = [];
  private readonly limits: (readonly [QuotaEntity, string])[] = [];

  constructor(readonly target: Target) {}

  /** Returns a previously unused name. */
  unique(name: string): string {
    return this.prefix + name;
  }

  async connect(clientId: string): Promise<ClientConnection> {
    const { host, port } = this.target;
    const options = { host, port, clientId, requestTimeoutMs: 4 * TIMEOUT_MS };
    const connection = await ClientConnection.connect(options);
    this.connections.push(connection);
    return connection;
  }

  /** Sets one quota per entity and waits until the broker has applied them. */
  async setQuotas(
    quotas: readonly (readonly [QuotaEntity, key: string, value: number])[],
  ): Promise<void> {
    this.limits.push(...quotas.map(([parts, key]) => [parts, key] as const));
    await this.alter(quotas);
    const expected = new Set(quotas.map(([parts, key]) => nameOf(parts, key)));
    await until(async () => (await this.describeQuotas()).isSupersetOf(expected));
  }

  /** Removes quotas and waits until the broker has applied the change. */
  async removeQuotas(quotas: readonly (readonly [QuotaEntity, key: string])[]): Promise<void> {
    await this.alter(quotas.map(([parts, key]) => [parts, key, null] as const));
    const removed = new Set(quotas.map(([parts, key]) => nameOf(parts, key)));
    await until(async () => (await this.describeQuotas()).isDisjointFrom(removed));
  }

  private async alter(
    quotas: readonly (readonly [QuotaEntity, key: string, value: number | null])[],
  ): Promise<void> {
    const { entries } = await this.target.get(AlterClientQuotas, 1, {
      entries: quotas.map(([parts, key, value]) => ({
        entity: parts.map(([entityType, entityName]) => ({ entityType, entityName })),
        ops: [{ key, value: value ?? 0, remove: value === null }],
      })),
      validateOnly: false,
    });
    const failed = entries.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) throw new Error(`${this.target.name}: ${failed.errorMessage}`);
  }

  private async describeQuotas(): Promise<Set<string>> {
    const { entries } = await this.target.get(DescribeClientQuotas, 1, {
      components: [],
      strict: false,
    });
    return new Set((entries ?? []).flatMap(({ entity, values }) => {
      const parts = entity.map(({ entityType, entityName }) => [entityType, entityName] as const);
      return values.map(({ key }) => nameOf(parts, key));
    }));
  }

  /** Sends a request on `connection` and saves the result of `summarize`. */
  async send<Q extends Fields, S extends Fields>(
    connection: ClientConnection,
    label: string,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    summarize: (response: Decoded<Message<S>>) => Json,
  ): Promise<Decoded<Message<S>> | null> {
    const full = `${api.name} v${version} ${label}`;
    try {
      const response = await connection.request(api, version, body);
      await this.target.save(full, describeRequest(body), summarize(response));
      return response;
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      await this.target.save(full, describeRequest(body), "(no response)");
      return null;
    }
  }

  /** Closes the connections and removes all quotas. */
  async cleanUp(): Promise<void> {
    for (const connection of this.connections) connection.close();
    if (this.limits.length > 0) await this.removeQuotas(this.limits);
  }
}

function nameOf(parts: QuotaEntity, key: string): string {
  return JSON.stringify([parts.toSorted(([a], [b]) => a < b ? -1 : 1), key]);
}

/** Returns the throttle time for a burst of `amount`, in milliseconds. */
export function throttleMs(amount: number, perSecond: number): number {
  return Math.max(0, Math.round((amount / perSecond - SPAN_S) * 1000));
}

/** Returns a placeholder if `ms` is within the tolerance of `expectedMs`, and `ms` otherwise. */
export function maskWithinTolerance(expectedMs: number, ms: number): Json {
  return Math.abs(ms - expectedMs) <= TOLERANCE_MS ? `(about ${expectedMs} ms)` : ms;
}
