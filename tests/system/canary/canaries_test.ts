import { Buffer } from "node:buffer";
import { gzip } from "../../../lib/compression/gzip.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { Compression } from "../../../protocol/records/compression/codecs.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Canaries } from "./canaries.ts";

function encodingsOf(value: Buffer): (string | Uint8Array)[] {
  const hex = value.toString("hex");
  const batches = Object.values(Compression).map((compression) =>
    Buffer.concat([Buffer.from("header"), buildBatch([{ value, timestamp: 0 }], { compression })])
  );
  return [
    value,
    hex,
    hex.toUpperCase(),
    hex.replace(/../g, "%$&"),
    hex.replace(/../g, "\\u00$&"),
    JSON.stringify(value),
    value.toString("base64url"),
    encodeURIComponent(value.toString("base64")),
    gzip(Buffer.from(value.toString("base64"))),
    ...batches,
  ];
}

Deno.test("canary search: finds a value in every encoding and codec, and no other value", () => {
  const canaries = new Canaries();
  const value = canaries.plant("credential", "present");
  canaries.plant("credential", "absent");
  const search = canaries.searcher();
  for (const padding of ["", "?", "??"]) {
    // The repeated start makes every codec split the value.
    const text = `${padding}${value.slice(0, 6).repeat(50)}${value}${"!".repeat(50)}`;
    for (const [i, encoded] of encodingsOf(Buffer.from(text)).entries()) {
      assertEquals(search(encoded).map(({ label }) => label), ["present"], `encoding ${i}`);
    }
  }
});
