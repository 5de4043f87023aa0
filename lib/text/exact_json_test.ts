import { assertEquals } from "../testing/assert.ts";
import { isExactNumber, numberOf, parseExactJson } from "./exact_json.ts";

const roundTrip = (text: string) => JSON.stringify(parseExactJson(text));

Deno.test("parseExactJson() preserves the source text of numbers", () => {
  const numbers = [
    ...["0", "-0", "7", "-1.5", "19.99", "1.10", "1.0", "0.000001", "0.0000001", "0.00000012"],
    ...["1e3", "1E-7", "2.5e+10", "123456789012345", "9007199254740993", "12345678901234567890"],
    ...["0.1234567890123456", "12345678.1234567", "123456.12345678901", "99999999.9999999"],
  ];
  for (const number of numbers) {
    assertEquals(roundTrip(number), number);
    assertEquals(roundTrip(`{"a":[${number},"1.0"]}`), `{"a":[${number},"1.0"]}`);
    assertEquals(numberOf(parseExactJson(number)), Number(number));
  }
});

Deno.test("parseExactJson() round-trips short decimals as plain numbers", () => {
  for (let digits = 1; digits < 1_000_000; digits += 997) {
    for (const places of [1, 3, 5]) {
      const text = (digits / 10 ** places).toFixed(places);
      assertEquals(roundTrip(text), text);
      if (!text.endsWith("0")) assertEquals(isExactNumber(parseExactJson(text)), false);
    }
  }
});
