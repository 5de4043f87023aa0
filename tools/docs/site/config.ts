/**
 * The VitePress configuration. It runs on Node.js, and declares the few types that it needs so
 * that `deno check` works without VitePress.
 */
import { anchorOf } from "../markdown.ts";
import type { Chapter } from "./contents.ts";
import { siteLink } from "./routes.ts";
import { searchOptions } from "./search.ts";

export interface Settings {
  /** The path at which the site is served. It starts and ends with a slash. */
  readonly base: string;
  readonly version: string;
  /** The URL at which the repository's files can be browsed. */
  readonly sourceUrl?: string;
  readonly chapters: readonly Chapter[];
}

interface Token {
  readonly content: string;
  attrGet(name: string): string;
  attrSet(name: string, value: string): void;
}

type RenderRule = (
  tokens: Token[],
  index: number,
  options: unknown,
  page: { relativePath: string },
  renderer: unknown,
) => string;

interface MarkdownIt {
  readonly renderer: { rules: Record<string, RenderRule>; render(...args: unknown[]): string };
  readonly utils: { escapeHtml(text: string): string };
}

/** VitePress compiles a page as a Vue template, in which `<T>` and `{{ x }}` would be code. */
function keepTextLiteral({ renderer }: MarkdownIt): void {
  const escape: RenderRule = (tokens, index) =>
    tokens[index].content.replace(/<!--[^]*?-->/g, "").replaceAll("<", "&lt;");
  renderer.rules.html_inline = escape;
  renderer.rules.html_block = escape;
  const render = renderer.render.bind(renderer);
  renderer.render = (...args) => `<div v-pre>${render(...args)}</div>`;
}

function rewriteLinks({ renderer: { rules } }: MarkdownIt, sourceUrl?: string): void {
  const renderLink = rules.link_open;
  rules.link_open = (tokens, index, options, page, renderer) => {
    const token = tokens[index];
    token.attrSet("href", siteLink(page.relativePath, token.attrGet("href"), sourceUrl));
    return renderLink(tokens, index, options, page, renderer);
  };
}

/** Lets long config keys and metric names wrap, so that a table has space for its descriptions. */
function wrapLongNames({ renderer: { rules }, utils }: MarkdownIt): void {
  rules.code_inline = (tokens, index) => {
    const parts = tokens[index].content.split(
      /(?<=\S{5}[._,/=$])(?=\S{3})|(?<=[A-Za-z]{7}[a-z])(?=[A-Z])/,
    );
    return `<code>${parts.map(utils.escapeHtml).join("<wbr>")}</code>`;
  };
  // Remedies are also shown outside the manual, so their config keys are not marked as code.
  const renderText = rules.text;
  rules.text = (...args) =>
    renderText(...args).replace(/[a-z]+(\.[a-z]+){3,}/g, (key) => key.replaceAll(".", ".<wbr>"));
}

export function createConfig({ base, version, sourceUrl, chapters }: Settings): object {
  const item = (text: string, path: string) => ({ text, link: siteLink("README.md", path) });
  const sidebar = chapters.map(({ title, entries }, index) => ({
    text: title,
    collapsed: index > 0,
    items: entries.map(({ title, path }) => item(title, path)),
  }));
  return {
    title: "Takhin",
    description: "The manual of Takhin, a Kafka-compatible streaming platform",
    head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
    base,
    srcDir: "pages",
    outDir: "dist",
    rewrites: (page: string) => page.replace(/README\.md$/, "index.md"),
    metaChunk: true,
    // In kB. The search index is large, but it loads only when the search opens.
    vite: { build: { chunkSizeWarningLimit: 2_000 } },
    // `findBrokenLinks` checks them instead, with their anchors.
    ignoreDeadLinks: true,
    markdown: {
      anchor: { slugify: anchorOf },
      attrs: { disable: true },
      config(markdown: MarkdownIt): void {
        keepTextLiteral(markdown);
        rewriteLinks(markdown, sourceUrl);
        wrapLongNames(markdown);
      },
    },
    themeConfig: {
      logo: "/icon.svg",
      siteTitle: `Takhin ${version}`,
      nav: [item("Changelog", "../CHANGELOG.md"), item("Security policy", "../SECURITY.md")],
      sidebar,
      outline: [2, 3],
      search: { provider: "local", options: searchOptions(chapters, base) },
    },
  };
}
