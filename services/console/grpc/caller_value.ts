/** Passes the caller of an RPC to its handler through the context values. */
import { type ContextValues, createContextKey, createContextValues } from "@connectrpc/connect";
import type { Caller } from "../../host.ts";

const KEY = createContextKey<Caller | null>(null, { description: "the caller of the RPC" });

export function contextValuesFor(caller: Caller): ContextValues {
  return createContextValues().set(KEY, caller);
}

export function getCaller({ values }: { readonly values: ContextValues }): Caller {
  const caller = values.get(KEY);
  if (caller === null) throw new Error("the RPC context has no caller");
  return caller;
}
