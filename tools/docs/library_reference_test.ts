import { assertEquals } from "../../lib/testing/assert.ts";
import {
  clientReference,
  formatDeclarations,
  KAFKA_ERROR_TYPES,
  queueReference,
  streamsReference,
} from "./library_reference.ts";

Deno.test("formatDeclarations: lists each member on one line, with its comment", () => {
  const source = `
/** Hidden. */
declare const RECORDS: unique symbol;

/**
 * First line,
 * second line.
 */
export interface Table<K> {
  /** Joins. */
  join(
    other: { readonly key: K },
  ): void;
  readonly size: number;
  readonly [RECORDS]?: K;
}
`;
  assertEquals(formatDeclarations(source).split("\n\n"), [
    "### Table",
    "```ts\ninterface Table<K>\n```",
    "First line, second line.",
    "- `join(other: { key: K }): void`\\\n  Joins.\n- `size: number`",
  ]);
});

const read = (path: string) => Deno.readTextFileSync(new URL(`../../sdk/${path}`, import.meta.url));

Deno.test("the published types name every Kafka error (run `deno task docs` to update them)", () => {
  assertEquals(read(`../${KAFKA_ERROR_TYPES.path}`), KAFKA_ERROR_TYPES.text);
});

Deno.test("the client guide explains exactly the client's own error codes", () => {
  const [declaration] = /type ClientErrorCode =[^;]*/.exec(read("client/api.d.ts"))!;
  const [section] = /^## Errors$[^]*?^## /m.exec(read("../docs/develop/client.md"))!;
  assertEquals(section.match(/(?<=^\| `)\w+/gm), declaration.match(/(?<=")\w+/g));
});

Deno.test("the streams reference names every export that it shares with the client", () => {
  const reference = streamsReference();
  const names = read("codecs.d.ts").match(/(?<=^export \w+ )\w+/gm)!;
  assertEquals(names.filter((name) => !reference.includes(`\`${name}\``)), []);
});

for (
  const [library, generate, paths] of [
    ["client", clientReference, ["client/api.d.ts", "codecs.d.ts"]],
    ["queue", queueReference, ["queue/api.d.ts"]],
    ["streams", streamsReference, ["streams/api.d.ts"]],
  ] as const
) {
  Deno.test(`the ${library} reference has every export and every comment of the published types`, () => {
    // A file's first line describes the file.
    const source = paths.map((path) => read(path).replace(/.*/, "")).join("");
    const reference = generate();
    const expected = [
      ...Array.from(source.matchAll(/^export \w+ (\w+)/gm), ([, name]) => `### ${name}\n`),
      ...Array.from(
        source.matchAll(/\/\*\* (.*) \*\/\n(?!declare|import|\/\/\/)/g),
        ([, doc]) => doc,
      ),
    ];
    assertEquals(expected.filter((text) => !reference.includes(text)), []);
  });
}
