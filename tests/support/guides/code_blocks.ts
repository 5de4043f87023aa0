const ROOT = new URL("../../../", import.meta.url);

/** Returns a page's unindented code blocks in one language. `page` is relative to the repository's root. */
export function codeBlocks(page: string, language: string): string[] {
  const text = Deno.readTextFileSync(new URL(page, ROOT));
  const block = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "gm");
  return Array.from(text.matchAll(block), ([, source]) => source);
}
