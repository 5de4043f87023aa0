import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { ReservedPorts } from "./free_ports.ts";

Deno.test("free ports: who chooses later takes others, until the first are given up", () => {
  const choose = () => ReservedPorts.find([0, 1, 100], new SeededRandom(7));
  const first = choose();
  using second = choose(); // Would have taken the same: nobody listens on them yet.
  const distance = Math.abs(second.first - first.first);
  assertEquals(distance > 0 && distance !== 100, true);
  first[Symbol.dispose]();
  using third = choose();
  assertEquals(third.first, first.first);
});

Deno.test("free ports: one that somebody listens on is left out", () => {
  const same = { bytes: () => new Uint8Array(), fraction: () => 0.5 };
  const chosen = ReservedPorts.find([0, 3], same);
  chosen[Symbol.dispose]();
  using _taken = Deno.listen({ hostname: "127.0.0.1", port: chosen.first + 3 });
  assertThrows(() => ReservedPorts.find([0, 3], same), Error, "no free ports were found");
});
