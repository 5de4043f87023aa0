const ROOT = new URL("../../../", import.meta.url);

/** Returns a page's unindented code blocks in one language. `page` is relative to the repository's root. */
export function codeBlocks(page: string, language: string): string[] {
  const text = Deno.readTextFileSync(new URL(page, ROOT));
  const block = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "gm");
  return Array.from(text.matchAll(block), ([, source]) => source);
}

/** Returns the code blocks between a heading and the next one, without their indentation. */
export function blocksUnder(page: string, heading: string): string[] {
  const sections = Deno.readTextFileSync(new URL(page, ROOT)).split(/^##+ /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${page} has no heading "${heading}"`);
  return Array.from(
    section.matchAll(/^( *)```\w+\n([^]*?)^ *```/gm),
    ([, indentation, block]) => block.replace(new RegExp(`^${indentation}`, "gm"), ""),
  );
}
