/** The values that the recorded comparison with Debezium cannot cover. */
import { assertEquals, assertThrows } from "../../../../../lib/testing/assert.ts";
import { DataError } from "../../../../data/errors.ts";
import type { Struct, Value } from "../../../../data/value.ts";
import { parseSourceConfig } from "../config/source_config.ts";
import { epochDays } from "./temporal_text.ts";
import { mapType } from "./type_mapping.ts";

const config = parseSourceConfig({
  "database.hostname": "127.0.0.1",
  "database.user": "u",
  "database.dbname": "d",
  "topic.prefix": "shop",
});

function parse(base: string, text: string, { modifier = -1, moneyScale = 2 } = {}): Value {
  const type = { name: base, base, modifier, labels: null, element: null };
  return mapType(type, { config, moneyScale }, false)!.parse(text);
}

Deno.test("epochDays() agrees with Date across a whole leap cycle", () => {
  for (let days = -73_100; days < 73_100; days++) {
    assertEquals(epochDays(new Date(days * 86_400_000).toISOString().slice(0, 10)), days);
  }
});

Deno.test("mapType(): an interval is exact to the microsecond, and an overflow is an error", () => {
  assertEquals(parse("interval", "1000 years 00:00:00.000001"), 31_557_600_000_000_001n);
  assertEquals(parse("interval", "-infinity"), -(2n ** 63n));
  assertThrows(() => parse("interval", "178000000 years"), DataError);
  assertThrows(() => parse("timestamp", "294276-12-31 23:59:59"), DataError);
});

Deno.test("mapType(): money has the scale of the database's locale, and numeric may have a negative one", () => {
  assertEquals(String(parse("money", "-$1,234.55", { moneyScale: 0 })), "-123455.00");
  assertEquals(String(parse("money", "-$1,234.55", { moneyScale: 3 })), "-123.46");
  const hundreds = (5 << 16 | -2 & 0x7ff) + 4;
  assertEquals(String(parse("numeric", "1200", { modifier: hundreds })), "1200");
});

Deno.test("mapType(): converts the types of pgvector and PostGIS", () => {
  assertEquals(parse("vector", "[1,-0.5,1e-07]"), [1, -0.5, 1e-7]);
  const ewkb = "0101000020E6100000000000000000F03F0000000000000040";
  assertEquals((parse("geography", ewkb) as Struct).values, [Uint8Array.fromHex(ewkb), 4326]);
});
