import { EventEmitter } from "node:events";
import { assertEquals } from "../lib/testing/assert.ts";
import { forwardSignals } from "./runtime.js";

Deno.test("forwardSignals(): the launcher survives each signal, and forwards it except on Windows", () => {
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"];
  for (const [platform, expected] of [["linux", signals], ["win32", []]] as const) {
    const launcher = Object.assign(new EventEmitter(), { platform });
    const forwarded: string[] = [];
    forwardSignals(launcher, { kill: (signal: string) => forwarded.push(signal) });
    assertEquals(signals.filter((signal) => launcher.emit(signal)), signals);
    assertEquals(forwarded, [...expected]);
  }
});
