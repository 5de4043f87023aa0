import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { nameMapper } from "./certificate_names.ts";
import { kerberosMapper } from "./kerberos_names.ts";

Deno.test("certificate names: the first matching rule applies, with its case conversion", () => {
  const map = nameMapper(
    "RULE:^CN=([^,]+),OU=Sales,.*$/$1/U,RULE:^CN=([^,]+),.*$/$1@\\/$2/L, DEFAULT",
  );
  assertEquals(map("CN=alice,OU=Sales,O=Peers"), "ALICE");
  assertEquals(map("CN=Bob,O=Peers"), "bob@/$2");
  assertEquals(map("O=Peers"), "O=Peers");
});

Deno.test("certificate names: without DEFAULT, an unmatched name maps to null", () => {
  assertEquals(nameMapper("RULE:^CN=(.*?),.*$/$1/")("O=Peers"), null);
  assertEquals(nameMapper("RULE:(?i)^cn=(.*)$/$10/")("CN=a"), "a0");
  assertThrows(() => nameMapper("RULE:^CN=(.*)$"), SyntaxError);
  assertThrows(() => nameMapper("DEFAULT,nothing"), SyntaxError);
});

Deno.test("certificate names: patterns use Java's syntax", () => {
  const userOf = (rule: string, name = "CN=zoë-7,O=a") => nameMapper(`RULE:${rule}/`)(name);
  assertEquals(userOf("^CN=(\\p{Alpha}+).*$/$1"), "zo");
  assertEquals(userOf("^CN=([\\p{L}\\-]+).*\\,.*$/$1"), "zoë-");
  assertEquals(userOf("\\ACN=(?<user>[\\p{Alnum}ë-]+)\\Q,\\E.*\\z/${user}\\$"), "zoë-7$");
  assertThrows(() => userOf("CN=(.*)/$"), SyntaxError, "Illegal group reference");
  assertEquals(userOf("^CN=([a-z&&[^o]]*).*/$1"), "z");
  assertEquals(userOf("^CN=\\h*(.*)$/$1", "CN=hadmin"), "hadmin");
  assertEquals(userOf("(?i)^CN=(kafka),OU=\\p{Alpha}+$/$1", "CN=\u212aafka,OU=a"), null);
  assertEquals(userOf("^CN=(\\p{XDigit}++)$/$1$2", "CN=0aF"), "0aF$2");
  assertEquals(userOf("(?m)^CN=(admin)$/$1", "CN=admin\nx"), null);
  assertThrows(() => userOf("CN=\\R(.*)/$1"), SyntaxError, "does not support");
});

Deno.test("kerberos names: DEFAULT takes the first component, and rules can use all of them", () => {
  assertEquals(kerberosMapper(["DEFAULT"], "R")("alice/host@R"), "alice");
  assertEquals(kerberosMapper(["DEFAULT"], "R")("alice@OTHER"), null);
  const rules = ["RULE:[1:$1@$0](.*@OTHER)s/@.*///U", "RULE:[2:$1-$2]", "DEFAULT"];
  const map = kerberosMapper(rules, "R");
  assertEquals(["a@OTHER", "a/b@OTHER", "c@R", "d"].map(map), ["A", "a-b", "c", "d"]);
  assertThrows(() => kerberosMapper(["RULE:$1"], "R"), SyntaxError);
  assertThrows(() => kerberosMapper(["RULE:[1:$2]"], "R"), SyntaxError, "has no $2");
});
