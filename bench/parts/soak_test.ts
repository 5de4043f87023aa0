import { assertEquals } from "../../lib/testing/assert.ts";
import { growth } from "./soak.ts";

Deno.test("soak: what grows at the beginning is no growth, what grows afterwards is", () => {
  const settling = [50, 80, 95, 99, 100];
  assertEquals(growth([...settling, ...Array(19).fill(100)]), 1);
  const leaking = Array.from({ length: 19 }, (_, minute) => 100 + minute);
  assertEquals(growth([...settling, ...leaking]) > 1.1, true);
});

Deno.test("soak: one minute that stands out is no drift", () => {
  const minutes = Array(24).fill(5);
  minutes[22] = 50;
  assertEquals(growth(minutes), 1);
});

Deno.test("soak: two minutes are compared as well", () => {
  assertEquals(growth([10, 11]), 1.1);
});
