/** Reads and writes the `java.util.Properties` file format. */

/** Key, separator and value. Java treats only space, tab and form feed as whitespace. */
const LINE = /^((?:\\[\s\S]|[^\\ \t\f=:])*)(?:[ \t\f]*[=:][ \t\f]*|[ \t\f]+)?([\s\S]*)$/;

/** An entry, with the 1-based line on which it starts. */
export interface PropertyEntry {
  readonly key: string;
  readonly value: string;
  readonly line: number;
}

/**
 * Parses a properties file in order, including duplicate keys. Comments, line continuations and
 * escapes follow Java. Throws `SyntaxError` for input that Java rejects.
 */
export function propertyEntries(text: string): PropertyEntry[] {
  return logicalLines(text).map(({ text, line }) => {
    const match = LINE.exec(text)!;
    return { key: unescape(match[1], line), value: unescape(match[2], line), line };
  });
}

/** Like `propertyEntries`, without line numbers. */
export function parseProperties(text: string): [key: string, value: string][] {
  return propertyEntries(text).map(({ key, value }) => [key, value]);
}

interface LogicalLine {
  readonly text: string;
  readonly line: number;
}

/** Drops comments and blank lines, and joins lines that end in an odd number of backslashes. */
function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = [];
  let pending: LogicalLine | null = null;
  for (const [i, natural] of text.split(/\r\n|\n|\r/).entries()) {
    const part: string = natural.replace(/^[ \t\f]+/, "");
    if (pending === null && (part === "" || part.startsWith("#") || part.startsWith("!"))) continue;
    const { text: before, line }: LogicalLine = pending ?? { text: "", line: i + 1 };
    // The earlier parts end in an even number of backslashes, so only this one decides.
    const backslashes = /(?<!\\)\\*$/.exec(part)![0].length;
    pending = backslashes % 2 === 1 ? { text: before + part.slice(0, -1), line } : null;
    if (pending === null) lines.push({ text: before + part, line });
  }
  if (pending !== null) lines.push(pending);
  return lines;
}

const ESCAPES: Record<string, string> = { t: "\t", n: "\n", r: "\r", f: "\f" };

function unescape(text: string, line: number): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|[\s\S])/g, (_, escape: string) => {
    if (escape === "u") {
      throw new SyntaxError(`line ${line}: \\u needs four hex digits; write a backslash as \\\\`);
    }
    if (escape.length === 5) return String.fromCharCode(parseInt(escape.slice(1), 16));
    return ESCAPES[escape] ?? escape;
  });
}

/** Formats entries as Java does, escaping everything except printable ASCII. */
export function formatProperties(entries: Iterable<readonly [string, string]>): string {
  let text = "";
  for (const [key, value] of entries) {
    text += `${escape(key).replaceAll(" ", "\\ ")}=${escape(value).replace(/^ /, "\\ ")}\n`;
  }
  return text;
}

const NAMED: Record<string, string> = { "\t": "\\t", "\n": "\\n", "\r": "\\r", "\f": "\\f" };

function escape(text: string): string {
  return text.replace(/[\\=:#!]/g, "\\$&").replace(/[^ -~]/g, (unit) => {
    const code = unit.charCodeAt(0).toString(16).toUpperCase();
    return NAMED[unit] ?? `\\u${code.padStart(4, "0")}`;
  });
}
