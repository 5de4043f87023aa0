/** Who makes a call, as its handlers find it. */
import { type ContextValues, createContextKey, createContextValues } from "@connectrpc/connect";
import type { Asker } from "../../../server/service_host.ts";

const KEY = createContextKey<Asker | null>(null, { description: "who makes the call" });

export function valuesFor(asker: Asker): ContextValues {
  return createContextValues().set(KEY, asker);
}

export function askerOf({ values }: { readonly values: ContextValues }): Asker {
  const asker = values.get(KEY);
  if (asker === null) throw new Error("a call came without its asker");
  return asker;
}
