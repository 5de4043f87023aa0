import { run } from "../../tests/support/processes/run.ts";
import { assertEquals, assertStrictEquals, assertThrows } from "../testing/assert.ts";
import { lazySymbols } from "./lazy_symbols.ts";

const ignore = Deno.build.os !== "linux";
const INT_FUNCTION = { parameters: [], result: "i32" } as const;

Deno.test("lazySymbols() binds each function once, on first use", { ignore }, () => {
  const symbols = lazySymbols("libc.so.6", {
    getpid: INT_FUNCTION,
    missing: INT_FUNCTION,
    optional: { ...INT_FUNCTION, optional: true },
  });
  assertEquals(symbols.getpid(), Deno.pid);
  assertStrictEquals(symbols.getpid, symbols.getpid);
  assertEquals(symbols.optional, null);
  assertThrows(() => symbols.missing, Error, "missing");
});

Deno.test("lazySymbols() throws immediately if the library is missing", { ignore }, () => {
  assertThrows(() => lazySymbols("libmissing.so", { getpid: INT_FUNCTION }), Error, "libmissing");
});

const WITHOUT_DESCRIPTORS = `
  import { lazySymbols } from "${new URL("./lazy_symbols.ts", import.meta.url)}";
  const symbols = lazySymbols("libc.so.6", {
    dup: { parameters: ["i32"], result: "i32" },
    abs: { parameters: ["i32"], result: "i32" },
  });
  while (symbols.dup(1) >= 0);
  Deno.exit(symbols.abs(-7));
`;

Deno.test("lazySymbols() binds a function without a free file descriptor", { ignore }, async () => {
  const script = 'ulimit -n 128 && exec "$0" eval --no-config "$1"';
  const args = ["-c", script, Deno.execPath(), WITHOUT_DESCRIPTORS];
  const { code, stderr } = await run(["sh", ...args]);
  assertEquals(code, 7, stderr);
});
