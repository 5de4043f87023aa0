import { assertEquals } from "../../lib/testing/assert.ts";
import { formatDeclarations, streamsReference } from "./streams_reference.ts";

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

Deno.test("streamsReference: has every export and every comment of the published types", () => {
  const source = Deno.readTextFileSync(new URL("../../sdk/streams/api.d.ts", import.meta.url));
  const reference = streamsReference();
  const expected = [
    ...Array.from(source.matchAll(/^export \w+ (\w+)/gm), ([, name]) => `### ${name}\n`),
    ...Array.from(
      source.matchAll(/\/\*\* (.*) \*\/\n(?!declare|import|\/\/\/)/g),
      ([, doc]) => doc,
    ),
  ];
  assertEquals(expected.filter((text) => !reference.includes(text)), []);
});
