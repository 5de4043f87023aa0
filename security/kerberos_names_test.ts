import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { isSamePrincipal, kerberosMapper } from "./kerberos_names.ts";

Deno.test("Kerberos rules: DEFAULT matches no realm if there is no default realm", () => {
  assertEquals(kerberosMapper(["DEFAULT"], null)("admin@PARTNER"), null);
});

Deno.test("Kerberos rules: an invalid result does not fall through to the next rule", () => {
  assertEquals(kerberosMapper(["RULE:[2:$1/$2]", "DEFAULT"], "R")("admin/host@R"), null);
  assertEquals(kerberosMapper(["RULE:[1:$1]s/.*//", "DEFAULT"], "R")("admin@R"), null);
  assertThrows(() => kerberosMapper(["RULE:[1:$10]"], "R"), SyntaxError, "has no $10");
  assertThrows(() => kerberosMapper(["RULE:[1:$x]"], "R"), SyntaxError);
});

Deno.test("isSamePrincipal() ignores only the case of the host and an omitted realm", () => {
  const matches = (configured: string) => isSamePrincipal(configured, "kafka/node@R");
  assertEquals(["kafka/node@R", "kafka/NODE@R", "kafka/node"].filter(matches).length, 3);
  assertEquals(["HTTP/node@R", "Kafka/node@R", "kafka/node@r", "kafka"].filter(matches), []);
});
