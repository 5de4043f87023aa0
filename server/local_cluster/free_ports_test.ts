import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ReservedPorts } from "./free_ports.ts";

Deno.test("ReservedPorts: reserved ports are not chosen again until they are released", () => {
  const choose = () => ReservedPorts.find([0, 1, 100], new SeededRandom(7));
  const first = choose();
  using second = choose(); // The same seed would choose the same ports, which are not bound yet.
  const distance = Math.abs(second.first - first.first);
  assertEquals(distance > 0 && distance !== 100, true);
  first[Symbol.dispose]();
  using third = choose();
  assertEquals(third.first, first.first);
});

Deno.test("ReservedPorts: a port that is in use is not chosen", () => {
  const same = { bytes: () => new Uint8Array(), fraction: () => 0.5 };
  const chosen = ReservedPorts.find([0, 3], same);
  chosen[Symbol.dispose]();
  using _taken = Deno.listen({ hostname: "127.0.0.1", port: chosen.first + 3 });
  assertThrows(() => ReservedPorts.find([0, 3], same), Error, "no free ports were found");
});
