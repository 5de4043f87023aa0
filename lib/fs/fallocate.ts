/** Allocates disk blocks without writing them. */
import { lazySymbols } from "../os/lazy_symbols.ts";

function load() {
  return lazySymbols("libc.so.6", {
    fallocate: { parameters: ["i32", "i32", "i64", "i64"], result: "i32" },
  });
}

let symbols: ReturnType<typeof load> | undefined;

/** Returns false if the call is not supported or fails. A write then reports the cause. */
export function tryFallocate(descriptor: number | null, position: number, length: number): boolean {
  if (descriptor === null || Deno.build.os !== "linux") return false;
  return (symbols ??= load()).fallocate(descriptor, 0, BigInt(position), BigInt(length)) === 0;
}
