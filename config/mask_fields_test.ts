import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { checkBrokerConfigs } from "./broker_config.ts";
import { parseMask } from "./mask_fields.ts";
import { ConfigError } from "./parse.ts";

Deno.test("parseMask() accepts names, paths and topic prefixes", () => {
  assertEquals(parseMask("email"), { topic: null, field: "email" });
  assertEquals(parseMask("crm-* : email"), { topic: "crm-*", field: "email" });
  assertEquals(parseMask("books:dc:title"), { topic: "books", field: "dc:title" });
  assertEquals(parseMask("$['a:b'].*"), { topic: null, field: ["a:b", null] });
});

Deno.test("a mask rule that would silently match nothing is a configuration error", () => {
  const rules = [
    "orders:",
    ":email",
    "*-crm:email",
    "a|b:$.email",
    "card*",
    "orders$.card",
    ".card",
    "$..card",
    "$.a[",
  ];
  for (const rule of rules) {
    assertThrows(
      () => checkBrokerConfigs([["takhin.mask.fields", `id,${rule}`]]),
      ConfigError,
      "takhin.mask.fields",
    );
  }
});
