import { assertEquals } from "../../lib/testing/assert.ts";
import { redactor } from "./redactor.ts";

Deno.test("redactor: hides a secret in a quoted Basic header, whatever the username's length", () => {
  const redact = redactor(["pass?w0rd"]);
  for (const user of ["a", "ab", "abc"]) {
    const message = `Unauthorized: Basic ${btoa(`${user}:pass?w0rd`)}.`;
    assertEquals(redact(message), "Unauthorized: Basic [hidden].");
  }
});
