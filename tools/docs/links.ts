/** Extracts links and anchors from Markdown, for the link check in `links_test.ts`. */
import { anchorOf } from "./markdown.ts";

/** Removes fenced code blocks, in which `#` starts a comment and brackets are not links. */
function withoutCodeBlocks(markdown: string): string {
  return markdown.replace(/^ *(`{3,})[^`\n]*\n[^]*?^ *\1 *$/gm, "");
}

/** Returns the anchors of a page. As on GitHub, a repeated heading gets the suffix -1, -2 and so on. */
export function extractAnchors(markdown: string): Set<string> {
  const text = withoutCodeBlocks(markdown);
  const anchors = new Set<string>();
  const counts = new Map<string, number>();
  for (const [, heading] of text.matchAll(/^#{1,6} +(.+)$/gm)) {
    const anchor = anchorOf(heading);
    const count = counts.get(anchor) ?? 0;
    anchors.add(count === 0 ? anchor : `${anchor}-${count}`);
    counts.set(anchor, count + 1);
  }
  for (const [, id] of text.matchAll(/<a (?:id|name)="([^"]+)"/g)) anchors.add(id);
  return anchors;
}

/** Inline links and images, reference definitions, and HTML attributes. */
const LINK = /\]\(([^)\s]+)(?: "[^"]*")?\)|^\[[^\]^]+\]: +(\S+)|\b(?:href|src|srcset)="([^"]+)"/gm;

/** Returns the targets of all links that have no URL scheme. */
export function extractRelativeLinks(markdown: string): string[] {
  const text = withoutCodeBlocks(markdown).replace(/`[^`\n]*`/g, "");
  return [...text.matchAll(LINK)]
    .map(([, inline, definition, attribute]) => inline ?? definition ?? attribute)
    .filter((target) => !/^[a-z][a-z+.-]*:/i.test(target));
}

/** Returns the paths of manual pages that a text mentions, with their anchors. */
export function extractPagePaths(text: string): string[] {
  return text.match(/(?<![\w-])docs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? [];
}
