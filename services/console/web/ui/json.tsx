/**
 * Highlights and indents JSON by tokenizing it. Parsing would round numbers to JavaScript's 53
 * bits.
 */
import type { ReactNode } from "react";
import { LongText } from "./long_text.tsx";

/** Matches all but whitespace, so that truncated or invalid JSON loses no characters. */
const TOKEN_PATTERN = /"(?:[^"\\]+|\\[^]?)*"?|[{}[\],:]|[^ \t\r\n"{}[\],:]+/g;

/** Deeper levels are not indented further, which keeps the output linear in the input. */
const INDENT_MAX = 32;

/** Longer JSON is shown as it is stored, because formatting it would block the page. */
const FORMATTED_LENGTH_MAX = 1024 * 1024;

type Kind = "key" | "text" | "number" | "word" | null;

interface Token {
  readonly text: string;
  readonly kind: Kind;
}

function kindOf(text: string, next: string | undefined): Kind {
  if (text.startsWith('"')) return next === ":" ? "key" : "text";
  if (/^[-\d]/.test(text)) return "number";
  return /^[tfn]/.test(text) ? "word" : null;
}

function tokenize(json: string): Token[] {
  const matches = json.match(TOKEN_PATTERN) ?? [];
  return matches.map((text, i) => ({ text, kind: kindOf(text, matches[i + 1]) }));
}

function highlight({ text, kind }: Token, key: number): ReactNode {
  return kind === null ? text : <span key={key} className={`code-${kind}`}>{text}</span>;
}

/** Larger documents are not highlighted, because browsers render that many elements slowly. */
const HIGHLIGHTED_TOKENS_MAX = 20_000;
const HIGHLIGHTED_LENGTH_MAX = 64 * 1024;

/** A single line, for list cells. */
export function JsonLine({ json }: { readonly json: string }) {
  // Tokenize only the start, because the cell clips the rest.
  return tokenize(json.slice(0, 400)).map((token, i) => highlight(token, i));
}

/** Puts each member on its own line. */
function indentTokens(json: string): Token[] {
  const tokens = tokenize(json);
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.max(0, Math.min(depth, INDENT_MAX)))}`;
  return tokens.map(({ text, kind }, i) => {
    const next = tokens[i + 1]?.text;
    if (text === "{" || text === "[") {
      if (next === "}" || next === "]") return { text, kind };
      depth++;
      return { text: text + line(), kind };
    }
    if (text === "}" || text === "]") {
      const isEmpty = tokens[i - 1]?.text === "{" || tokens[i - 1]?.text === "[";
      if (isEmpty) return { text, kind };
      depth--;
      return { text: line() + text, kind };
    }
    if (text === ",") return { text: text + line(), kind };
    return { text: text === ":" ? ": " : text, kind };
  });
}

/** Returns the text that `JsonText` shows. */
export function indentJson(json: string): string {
  if (json.length > FORMATTED_LENGTH_MAX) return json;
  return indentTokens(json).map(({ text }) => text).join("");
}

export function JsonText({ json }: { readonly json: string }) {
  if (json.length > FORMATTED_LENGTH_MAX) return <LongText text={json} />;
  const tokens = indentTokens(json);
  if (tokens.length > HIGHLIGHTED_TOKENS_MAX || json.length > HIGHLIGHTED_LENGTH_MAX) {
    return <LongText text={tokens.map(({ text }) => text).join("")} />;
  }
  return tokens.map((token, i) => highlight(token, i));
}
