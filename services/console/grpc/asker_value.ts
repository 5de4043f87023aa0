/** Who makes a call, as its handlers find it. */
import { type ContextValues, createContextKey, createContextValues } from "@connectrpc/connect";
import type { Caller } from "../../host.ts";

const KEY = createContextKey<Caller | null>(null, { description: "who makes the call" });

export function valuesFor(asker: Caller): ContextValues {
  return createContextValues().set(KEY, asker);
}

export function askerOf({ values }: { readonly values: ContextValues }): Caller {
  const asker = values.get(KEY);
  if (asker === null) throw new Error("a call came without its asker");
  return asker;
}
