import { assertEquals } from "../testing/assert.ts";
import { nearest } from "./spelling.ts";

Deno.test("nearest(): the name with the fewest other letters, whatever separates its words", () => {
  const known = ["log.dirs", "log.dir", "num-partitions"];
  const meant: Record<string, string | null> = {
    "log.dirs": "log.dirs",
    "LOG_DIR": "log.dir",
    "num.partition": "num-partitions",
    "num.partitoins": "num-partitions",
    "lag": null,
    "": null,
    "partitions": null,
  };
  for (const [name, near] of Object.entries(meant)) assertEquals(nearest(name, known), near, name);
});
