import { assertEquals } from "../../lib/testing/assert.ts";
import { growth } from "./soak.ts";

Deno.test("growth(): ignores growth during the settling period and detects it afterward", () => {
  const settling = [50, 80, 95, 99, 100];
  assertEquals(growth([...settling, ...Array(19).fill(100)]), 1);
  const leaking = Array.from({ length: 19 }, (_, minute) => 100 + minute);
  assertEquals(growth([...settling, ...leaking]) > 1.1, true);
});

Deno.test("growth(): a single outlier is not drift", () => {
  const minutes = Array(24).fill(5);
  minutes[22] = 50;
  assertEquals(growth(minutes), 1);
});

Deno.test("growth(): works with only two samples", () => {
  assertEquals(growth([10, 11]), 1.1);
});
