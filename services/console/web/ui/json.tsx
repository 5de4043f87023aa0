/**
 * JSON as it was written: no number passes through JavaScript's, which have 53 bits. So it is not parsed
 * but taken apart into its signs.
 */
import type { ReactNode } from "react";
import { LongText } from "./long_text.tsx";

/** Matches all but whitespace, so that truncated or invalid JSON loses no characters. */
const SIGNS = /"(?:[^"\\]+|\\[^]?)*"?|[{}[\],:]|[^ \t\r\n"{}[\],:]+/g;

/** Deeper levels are not indented further, which keeps the output linear in the input. */
const INDENT_MAX = 32;

/** Longer JSON is shown as it is stored, because formatting it would block the page. */
const FORMATTED_LENGTH_MAX = 1024 * 1024;

type Kind = "key" | "text" | "number" | "word" | null;

interface Sign {
  readonly text: string;
  readonly kind: Kind;
}

function kindOf(text: string, next: string | undefined): Kind {
  if (text.startsWith('"')) return next === ":" ? "key" : "text";
  if (/^[-\d]/.test(text)) return "number";
  return /^[tfn]/.test(text) ? "word" : null;
}

function signsOf(json: string): Sign[] {
  const texts = json.match(SIGNS) ?? [];
  return texts.map((text, i) => ({ text, kind: kindOf(text, texts[i + 1]) }));
}

function coloured({ text, kind }: Sign, key: number): ReactNode {
  return kind === null ? text : <span key={key} className={`code-${kind}`}>{text}</span>;
}

/** So much is coloured; a browser takes long over a page of a million pieces. */
const COLOURED_MAX = 20_000;
const COLOURED_LENGTH_MAX = 64 * 1024;

/** In one line, for lists. */
export function JsonLine({ json }: { readonly json: string }) {
  // What is cut off costs nothing.
  return signsOf(json.slice(0, 400)).map((sign, i) => coloured(sign, i));
}

/** Each member on a line of its own. */
function indented(json: string): Sign[] {
  const signs = signsOf(json);
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.max(0, Math.min(depth, INDENT_MAX)))}`;
  return signs.map(({ text, kind }, i) => {
    const next = signs[i + 1]?.text;
    if (text === "{" || text === "[") {
      if (next === "}" || next === "]") return { text, kind };
      depth++;
      return { text: text + line(), kind };
    }
    if (text === "}" || text === "]") {
      const isEmpty = signs[i - 1]?.text === "{" || signs[i - 1]?.text === "[";
      if (isEmpty) return { text, kind };
      depth--;
      return { text: line() + text, kind };
    }
    if (text === ",") return { text: text + line(), kind };
    return { text: text === ":" ? ": " : text, kind };
  });
}

export function JsonText({ json }: { readonly json: string }) {
  if (json.length > FORMATTED_LENGTH_MAX) return <LongText text={json} />;
  const signs = indented(json);
  if (signs.length > COLOURED_MAX || json.length > COLOURED_LENGTH_MAX) {
    return <LongText text={signs.map(({ text }) => text).join("")} />;
  }
  return signs.map((sign, i) => coloured(sign, i));
}
