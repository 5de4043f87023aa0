import { assertEquals } from "../testing/assert.ts";
import { Listeners } from "./listeners.ts";

Deno.test("listeners: everybody is told, in the order in which they came", () => {
  const told: string[] = [];
  const listeners = new Listeners<[name: string, count: number]>();
  listeners.tell("nobody", 0);
  listeners.add((name, count) => told.push(`first ${name} ${count}`));
  listeners.add((name) => told.push(`second ${name}`));
  listeners.tell("a", 1);
  assertEquals(told, ["first a 1", "second a"]);
});
