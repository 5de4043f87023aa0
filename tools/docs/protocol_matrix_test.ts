import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { APIS } from "../../protocol/messages/mod.ts";
import { apiEntry } from "../../broker/dispatch/api_table.ts";
import { protocolMatrix } from "./protocol_matrix.ts";

const rows = protocolMatrix().split("\n");

/** Returns the cells of an API's row. */
function cellsOf(api: string): string[] {
  const found = rows.filter((row) => row.includes(`| ${api} |`));
  assertEquals(found.length, 1, api);
  return found[0].slice(1, -1).split("|").map((cell) => cell.trim());
}

Deno.test("protocol matrix: distinguishes supported versions from advertised ones", () => {
  assertEquals(cellsOf("Produce"), ["0", "Produce", "broker", "3-13 (advertised: 0-13)"]);
});

Deno.test("protocol matrix: marks every API without a handler as not supported", () => {
  const missing = APIS.filter(({ key, request }) =>
    apiEntry(key) === undefined && request.versions !== "none"
  );
  for (const { name } of missing) {
    assertEquals(cellsOf(name)[3], "not supported", name);
  }
});

Deno.test("protocol matrix: marks removed APIs and unstable versions", () => {
  assertEquals(cellsOf("LeaderAndIsr").slice(2), ["–", "removed"]);
  assertEquals(cellsOf("InitProducerId")[3], "0-5 (Kafka: 0-5, 6 unstable)");
});

Deno.test("protocol matrix: lists every API once, sorted by key", () => {
  const keys = rows.filter((row) => /^\| \d/.test(row)).map((row) => Number(row.split("|")[1]));
  assertEquals(keys, [...new Set(keys)].sort((a, b) => a - b));
  assert(keys.length > 90);
});
