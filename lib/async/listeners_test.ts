import { assertEquals } from "../testing/assert.ts";
import { Listeners } from "./listeners.ts";

Deno.test("Listeners: emit() calls every listener in registration order", () => {
  const calls: string[] = [];
  const listeners = new Listeners<[name: string, count: number]>();
  listeners.emit("nobody", 0);
  listeners.add((name, count) => calls.push(`first ${name} ${count}`));
  listeners.add((name) => calls.push(`second ${name}`));
  listeners.emit("a", 1);
  assertEquals(calls, ["first a 1", "second a"]);
});
