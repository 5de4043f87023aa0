/** Markdown formatting for the generated references. */

/** Escapes plain text so that it renders literally. Code spans are left unchanged. */
export function escapeText(text: string): string {
  // An underscore inside a word never starts emphasis.
  return text.replace(
    /`[^`]*`|[\\*<]|(?<![a-z0-9])_/gi,
    (match) => match.startsWith("`") ? match : `\\${match}`,
  );
}

export function code(text: string): string {
  return `\`${text}\``;
}

/** Formats a table without padding, so that editing one row does not change the others. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

/** Returns the anchor that GitHub derives from a heading. */
export function anchorOf(heading: string): string {
  return heading
    .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

export interface Section {
  readonly title: string;
  readonly body: string;
}

/** Formats level-2 sections, preceded by a list of links to them. */
export function sectionsWithContents(sections: readonly Section[]): string {
  const contents = sections.map(({ title }) => `- [${title}](#${anchorOf(title)})`).join("\n");
  return [contents, ...sections.map(({ title, body }) => `## ${title}\n\n${body}`)].join("\n\n");
}
