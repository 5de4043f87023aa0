/** Lets the clients of a process that have equal options share connections (ADR 64). */
import { randomUUID } from "node:crypto";
import type { ClusterClient } from "../../client/cluster.ts";

const identities = new WeakMap<object, string>();
const clients = new Map<string, { cluster: ClusterClient; users: Set<object> }>();
const isPlain = (value: unknown): value is object =>
  value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;

/** A later change of the options must not affect the connections that others rely on. */
export function copyOf<T>(value: T): T {
  if (!isPlain(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copyOf(each)])) as T;
}

/** Functions and buffers equal only themselves. A class instance as `tls` or `sasl` can change, so it equals nothing. */
function keyOf(value: unknown, name = ""): string {
  if (isPlain(value)) return `{${Object.entries(value).map(([k, v]) => k + keyOf(v, k)).sort()}}`;
  if (Object(value) !== value) return `=${JSON.stringify(value)}`;
  if (!identities.has(value!) || /^(tls|sasl)$/.test(name)) identities.set(value!, randomUUID());
  return identities.get(value!)!;
}

/** Returns the client for these options, and a function that closes it unless it has other users. */
export function share(options: object, open: () => ClusterClient): [ClusterClient, () => void] {
  const [key, user] = [keyOf({ options, network: globalThis.Deno?.connect }), {}];
  const { cluster, users } = clients.get(key) ?? { cluster: open(), users: new Set() };
  clients.set(key, { cluster, users: users.add(user) });
  return [cluster, () => {
    if (users.delete(user) && users.size === 0 && clients.delete(key)) cluster.close();
  }];
}
