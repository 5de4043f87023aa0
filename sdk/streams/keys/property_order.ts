/**
 * Detects JSON keys that have the same properties in different orders. Stores compare bytes, so such keys do not
 * match even in one partition. Sorting the properties instead would make existing state unreachable.
 */
import type { Codec } from "../api.d.ts";
import type { Codecs, CodecUse, TopologyPlan } from "../model/plan.ts";
import { allocateDedicated, poolable, pooledEncoder } from "../../codecs/pooled_encoders.ts";
import type { KeyMismatches } from "./mismatches.ts";

/** Keys have few shapes, unless their property names are data. */
const SHAPES_MAX = 256;

const [QUOTE, BACKSLASH, COLON, OPEN, CLOSE] = Array.from('"\\:{}', (each) => each.charCodeAt(0));

export const isJson = ({ format }: Codec<unknown>): boolean => format === "json";

function mix(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ product >>> 15;
}

export class PropertyOrders {
  /** From the hash of an object's path and set of names to the hash of their first order. */
  private readonly orders = new Map<number, number>();
  private hasConflict = false;

  /** Returns whether the JSON orders its properties differently than an earlier one. */
  conflicts(json: Uint8Array): boolean {
    this.hasConflict = false;
    this.scanObject(json, 0, 1);
    return this.hasConflict;
  }

  /** Returns the position after the object whose contents start at `at`. */
  private scanObject(json: Uint8Array, at: number, path: number): number {
    let shape = path;
    let order = path;
    let name = path;
    while (at < json.length && json[at] !== CLOSE) {
      const byte = json[at++];
      if (byte === OPEN) at = this.scanObject(json, at, mix(name, OPEN));
      if (byte !== QUOTE) continue;
      let text = path;
      for (; at < json.length && json[at] !== QUOTE; at++) {
        if (json[at] === BACKSLASH) at++;
        text = mix(text, json[at]);
      }
      if (json[++at] !== COLON) continue;
      name = mix(text, COLON);
      shape = shape + name | 0;
      order = mix(order, name);
    }
    const first = this.orders.get(shape);
    if (first !== undefined) this.hasConflict ||= first !== order;
    else if (this.orders.size < SHAPES_MAX) this.orders.set(shape, order);
    return at + 1;
  }
}

function observed(
  codec: Codec<unknown>,
  observe: (bytes: Uint8Array) => Uint8Array,
): Codec<unknown> {
  const pooled = pooledEncoder(codec.encode);
  // A user's codec with this format need not write compact JSON.
  if (pooled === undefined) return codec;
  const encode = poolable((key, allocate) =>
    observe(allocate === allocateDedicated ? codec.encode(key) : pooled(key))
  );
  return { ...codec, encode };
}

/** Returns codecs that check each JSON key with which a store is written, read or queried. */
export function withOrderChecks(
  plan: TopologyPlan,
  codecs: (use: CodecUse) => Codecs,
  mismatches: KeyMismatches,
): (use: CodecUse) => Codecs {
  const checked = new Map<CodecUse, Codecs>();
  const groups = [
    // The two sides of a stream join share their key codec.
    ...plan.subtopologies.flatMap((
      { stores },
    ) => [...Map.groupBy(stores, ({ key }) => key).values()]),
    ...plan.globalTables.map(({ store }) => [store]),
  ];
  for (const stores of groups.filter(([{ key }]) => isJson(key))) {
    const orders = new PropertyOrders();
    for (const store of stores) {
      const report = mismatches.reporter(
        "propertyOrder",
        store.topic,
        () =>
          `keys of store "${store.name}" have the same properties in different orders, so equal keys ` +
          "do not match. Use one order, or a key codec that imposes one, such as " +
          "codec.json(z.object(...)). If stored keys have another order, call reset().",
      );
      const { key, value } = codecs(store);
      const observe = (bytes: Uint8Array) => {
        if (orders.conflicts(bytes)) report();
        return bytes;
      };
      checked.set(store, { key: observed(key, observe), value });
    }
  }
  return (use) => checked.get(use) ?? codecs(use);
}
