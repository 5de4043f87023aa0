/**
 * Configures MiniSearch, which indexes each section of a page. VitePress sends these functions to
 * the browser as source text, so those that handle a query cannot use anything outside themselves.
 */
import type { Chapter } from "./contents.ts";
import { siteLink } from "./routes.ts";

/**
 * A name such as `log.dirs` or `NOT_CONTROLLER` is indexed both whole and by its parts. In a
 * query, which has no field, and in the field of defined names, it stays whole.
 */
export function tokenize(text: string, field?: string): string[] {
  const names = text.replace(/&#?\w+;/g, " ").match(/[\p{L}\p{N}]+(?:[._][\p{L}\p{N}]+)*/gu) ?? [];
  if (field === undefined || field === "names") return names;
  return names.flatMap((name) => /[._]/.test(name) ? [name, ...name.split(/[._]/)] : name);
}

/** Drops the filler words of a question, and removes inflections. */
export function processTerm(word: string): string | null {
  const term = word.toLowerCase();
  if (/^(an?|and|are|can|do|does|for|how|i|in|is|my|of|on|the|to|what|why|with)$/.test(term)) {
    return null;
  }
  // A name gets a leading dot. Otherwise, the word "log" would match every `log.*` key as a prefix.
  if (/[._]/.test(term)) return `.${term}`;
  const singular = term.replace(/(?<=..[^s])s$/, "");
  // For example, "stopping" and "stopped" become "stop".
  const undoubled = singular.replace(/([gnpt])\1(ing|ed)$/, "$1");
  return undoubled.replace(/(?<=.{4})(ing|ion|ed|ie|e|y)$/, "");
}

/** Ranks guides first, except that a name is looked up in the references. */
export function boostDocument(id: string, term: string, section: { titles: string[] }): number {
  const isIntroduction = section.titles.length === 0;
  const boost = isIntroduction ? 2 : 1;
  if (/\/(adr|internals)\/([^/]+\.html|#)/.test(id)) return boost * 0.15;
  if (/\/(reference|project|bench)\/[^/]+\.html/.test(id) && !term.startsWith(".")) {
    return boost * 0.5;
  }
  return boost;
}

type Section = Readonly<Record<"id" | "title" | "text", string> & { titles: string[] }>;

/** Marks a name that a table row defines, because sections are indexed without their tags. */
const DEFINED = "§";

function prepareHtml(html: string): string {
  return html.replaceAll("<wbr>", "")
    .replace(/<span class="lang">\w*<\/span>/g, " ")
    .replace(/<tr>\s*<td><code>(?=\w+[._A-Z])/g, `$&${DEFINED}`);
}

export function searchOptions(chapters: readonly Chapter[], base: string): object {
  const summaries = new Map(
    chapters.flatMap(({ entries }) => entries)
      .map(({ path, summary }) => [base + siteLink("README.md", path).slice(1), summary]),
  );
  const extractField = (section: Section, field: keyof Section | "summary" | "names") => {
    if (field === "names") return section.text.match(new RegExp(`${DEFINED}\\S+`, "g"))?.join(" ");
    if (field !== "summary") return section[field];
    return section.titles.length === 0 ? summaries.get(section.id.split("#")[0]) : undefined;
  };
  const boost = { title: 4, summary: 4, names: 2, titles: 1.5, text: 1 };
  return {
    // The home page is omitted, because its summaries are indexed with their own pages.
    _render: (
      source: string,
      page: { relativePath: string },
      markdown: { render(source: string, page: object): string },
    ) => page.relativePath === "README.md" ? "" : prepareHtml(markdown.render(source, page)),
    miniSearch: {
      options: { fields: Object.keys(boost), extractField, tokenize, processTerm },
      searchOptions: {
        boost,
        boostDocument,
        // Only the last word can be unfinished.
        prefix: (_term: string, index: number, terms: string[]) => index === terms.length - 1,
        fuzzy: (term: string) => term.length > 5 ? 1 : 0,
        weights: { prefix: 0.3, fuzzy: 0.1 },
      },
    },
  };
}
