import { assert, assertEquals } from "../lib/testing/assert.ts";
import { readTestText } from "../lib/testing/testdata.ts";
import { ALL_MESSAGES } from "./all_messages.ts";
import type { Json } from "./codec/json.ts";
import { checkGoldenCase, checkGoldenLine, type GoldenCase } from "./testing/golden.ts";
import { parseVersions } from "./schema/versions.ts";

const text = await readTestText("kafka_spec/golden.jsonl.gz");
const lines = text.split("\n").filter((line) => line !== "");
const cases: GoldenCase[] = lines.map((line) => JSON.parse(line));

Deno.test("golden: both codecs match the bytes that Kafka's classes wrote", () => {
  const problems = lines.map(checkGoldenLine).filter((problem) => problem !== null);
  assertEquals(problems, []);
  assert(lines.length > 2000);
});

Deno.test("golden: every version of every message has a case", () => {
  const seen = new Set(cases.map(({ name, version }) => `${name} ${version}`));
  const missing: string[] = [];
  for (const { message } of ALL_MESSAGES) {
    // Kafka stores the quorum state as a JSON file, never in this binary format.
    if (message.name === "QuorumStateData") continue;
    const { min, max } = parseVersions(message.versions);
    for (let version = min; version <= max; version++) {
      if (!seen.has(`${message.name} ${version}`)) missing.push(`${message.name} ${version}`);
    }
  }
  assertEquals(missing, []);
});

Deno.test("golden: a mutated byte is detected", () => {
  const missed: string[] = [];
  let mutated = 0;
  for (let i = 0; i < cases.length; i += 7) {
    const golden = cases[i];
    const bytes = Uint8Array.fromHex(golden.hex);
    if (bytes.length === 0) continue;
    const at = (i * 31) % bytes.length;
    bytes[at] ^= 1 << (i % 8);
    mutated++;
    if (checkGoldenCase({ ...golden, hex: bytes.toHex() }) === null) {
      missed.push(`${golden.name} v${golden.version} byte ${at}`);
    }
  }
  assertEquals(missed, []);
  assert(mutated > 250);
});

Deno.test("golden: a mutated JSON value is detected", () => {
  const missed: string[] = [];
  let mutated = 0;
  for (let i = 0; i < cases.length; i += 7) {
    const json = structuredClone(cases[i].json);
    const path = mutateOne(json, i);
    if (path === null) continue;
    mutated++;
    if (checkGoldenCase({ ...cases[i], json }) === null) {
      missed.push(`${cases[i].name} v${cases[i].version} ${path}`);
    }
  }
  assertEquals(missed, []);
  assert(mutated > 200);
});

Deno.test("golden: an unknown name, an unknown field and a line that is not JSON fail", () => {
  assert(checkGoldenLine('{"name":"NoSuchRequest","version":0,"hex":"","json":{}}') !== null);
  assert(checkGoldenLine("not json") !== null);
  const golden = cases.find(({ name }) => name === "HeartbeatRequest")!;
  const json = { ...(golden.json as { [key: string]: Json }), surprise: 1 };
  assert(checkGoldenCase({ ...golden, json }) !== null);
});

/** Mutates the leaf that `seed` selects. Returns its key, or null if there are no leaves. */
function mutateOne(json: Json, seed: number): string | null {
  const leaves: { holder: { [key: string]: Json }; key: string }[] = [];
  const walk = (value: Json) => {
    if (value === null || typeof value !== "object") return;
    const holder = value as { [key: string]: Json };
    for (const [key, inner] of Object.entries(value)) {
      if (inner !== null && typeof inner === "object") walk(inner);
      else if (inner !== null) leaves.push({ holder, key });
    }
  };
  walk(json);
  if (leaves.length === 0) return null;
  const { holder, key } = leaves[seed % leaves.length];
  const value = holder[key];
  if (typeof value === "boolean") holder[key] = !value;
  else if (typeof value === "number") holder[key] = value === 0 ? 1 : 0;
  else if (/^-?\d{1,15}$/.test(value as string)) holder[key] = String(Number(value) + 1);
  else if (value === "") holder[key] = "x";
  else holder[key] = (value as string).startsWith("A") ? "" : "A" + (value as string).slice(1);
  return key;
}
