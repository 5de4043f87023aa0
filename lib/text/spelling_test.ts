import { assertEquals } from "../testing/assert.ts";
import { closestMatch } from "./spelling.ts";

Deno.test("closestMatch() returns the name with the smallest edit distance, ignoring case and separators", () => {
  const candidates = ["log.dirs", "log.dir", "num-partitions"];
  const cases: Record<string, string | null> = {
    "log.dirs": "log.dirs",
    "LOG_DIR": "log.dir",
    "num.partition": "num-partitions",
    "num.partitoins": "num-partitions",
    "lag": null,
    "": null,
    "partitions": null,
  };
  for (const [name, expected] of Object.entries(cases)) {
    assertEquals(closestMatch(name, candidates), expected, name);
  }
});
