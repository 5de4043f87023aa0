/**
 * Compares every declaration with the message definitions of Kafka 4.3.1: names, types, versions,
 * tags, nullability and defaults. This catches mistakes that no golden case covers.
 */
import { assert, assertEquals } from "../lib/testing/assert.ts";
import { readTestText } from "../lib/testing/testdata.ts";
import { ALL_MESSAGES, messageByName } from "./all_messages.ts";
import { APIS } from "./messages/mod.ts";
import type { Field, Fields, Message } from "./schema/schema.ts";

interface FieldSpec {
  name: string;
  type: string;
  options: string[];
  children: FieldSpec[];
}

interface MessageSpec {
  name: string;
  kind: string;
  attributes: Record<string, string>;
  fields: FieldSpec[];
  structs: Map<string, FieldSpec[]>;
}

function parseSpecs(text: string): MessageSpec[] {
  const messages: MessageSpec[] = [];
  let parents: FieldSpec[][] = [];
  for (const line of text.split("\n")) {
    if (line.trim() === "" || line.startsWith("#")) continue;
    const words = line.trim().split(/\s+/);
    const depth = (line.length - line.trimStart().length) / 2;
    if (depth === 0) {
      const attributes = Object.fromEntries(
        words.slice(2).map((word) => word.includes("=") ? word.split("=") : [word, "true"]),
      );
      const message = {
        name: words[0],
        kind: words[1],
        attributes,
        fields: [],
        structs: new Map(),
      };
      messages.push(message);
      parents = [message.fields];
      continue;
    }
    parents.length = depth;
    const children: FieldSpec[] = [];
    if (words[0] === "struct") messages.at(-1)!.structs.set(words[1], children);
    else {parents[depth - 1].push({
        name: words[0],
        type: words[1],
        options: words.slice(2),
        children,
      });}
    parents[depth] = children;
  }
  return messages;
}

const specs = parseSpecs(await readTestText("kafka_4_3_1/messages.txt.gz"));

const lowerFirst = (name: string) => name[0].toLowerCase() + name.slice(1);

/** Formats a declared field like a line of the reference file. */
function describe(name: string, field: Field): string {
  const type = (f: Field): string => {
    if (f.kind === "array") return `[]${type(f.element!)}`;
    if (f.kind === "struct") return f.struct!.name;
    return f.kind === "wideInt64" ? "int64" : f.kind;
  };
  return [
    name,
    type(field),
    `@${field.versions}`,
    field.nullable === undefined ? "" : `?${field.nullable}`,
    field.tag === undefined ? "" : `#${field.tag}@${field.tagged}`,
    field.default === undefined ? "" : `=${field.default}`,
    field.ignorable ? "ignorable" : "",
    field.flexible ? `flexible=${field.flexible}` : "",
  ].filter((word) => word !== "").join(" ");
}

/** Formats a field of the reference file, omitting redundant defaults. */
function normalize(spec: FieldSpec): string {
  const options = spec.options.filter((word) => word !== "key").flatMap((word) => {
    if (!word.startsWith("=")) return [word];
    // An unquoted null is a JSON null, which Kafka's generator treats as "no default".
    if (word === "=null") return [];
    const text = word.slice(1).replaceAll('"', "");
    if (["", "0", "false"].includes(text)) return [];
    const number = Number(text);
    if (text === "null" || text === "true" || Number.isNaN(number)) return [`=${text}`];
    return [`=${Number.isSafeInteger(number) ? number : number > 0 ? "Infinity" : "-Infinity"}`];
  });
  return [lowerFirst(spec.name), spec.type, ...options].join(" ");
}

function compare(
  fields: Fields,
  expected: FieldSpec[],
  structs: Map<string, FieldSpec[]>,
  path: string,
) {
  assertEquals(
    Object.entries(fields).map(([name, field]) => describe(name, field)),
    expected.map(normalize),
    path,
  );
  for (const spec of expected) {
    const field = fields[lowerFirst(spec.name)];
    const struct = field.struct ?? field.element?.struct;
    if (struct === undefined) continue;
    const children = spec.children.length > 0 ? spec.children : structs.get(struct.name);
    assert(children !== undefined, `${path}.${spec.name}: struct ${struct.name}`);
    compare(struct.fields, children, structs, `${path}.${spec.name}`);
  }
}

Deno.test("declarations: every message matches its definition in Kafka 4.3.1", () => {
  for (const spec of specs) {
    const named = messageByName(spec.name);
    assert(named !== undefined, `${spec.name} is not declared`);
    const message: Message = named.message;
    assertEquals(named.type, spec.kind, spec.name);
    if (spec.attributes.key !== undefined) assertEquals(named.key, Number(spec.attributes.key));
    assertEquals(message.versions as string, spec.attributes.valid, spec.name);
    assertEquals(message.flexible as string, spec.attributes.flexible, spec.name);
    assertEquals(message.latestUnstable, spec.attributes.latestUnstable === "true", spec.name);
    compare(message.fields, spec.fields, spec.structs, spec.name);
  }
});

Deno.test("declarations: every declared message exists in Kafka 4.3.1", () => {
  const names = new Set(specs.map(({ name }) => name));
  const extra = ALL_MESSAGES.map(({ message }) => message.name).filter((name) => !names.has(name));
  assertEquals(extra, []);
});

Deno.test("declarations: each API is served on the same listener types as in Kafka", () => {
  for (const spec of specs.filter(({ kind }) => kind === "request")) {
    const api = APIS.find(({ request }) => request.name === spec.name)!;
    assertEquals([...api.listeners], spec.attributes.listeners?.split(",") ?? [], spec.name);
  }
});
