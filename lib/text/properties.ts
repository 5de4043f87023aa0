/** Files in the format of `java.util.Properties`. */

/** Key, separator, value. Only these three characters are blanks to Java. */
const LINE = /^((?:\\[\s\S]|[^\\ \t\f=:])*)(?:[ \t\f]*[=:][ \t\f]*|[ \t\f]+)?([\s\S]*)$/;

/** One key with its value, and the line that it begins on, counted from 1. */
export interface PropertyEntry {
  readonly key: string;
  readonly value: string;
  readonly line: number;
}

/**
 * Reads the entries of a properties file, in order; a key that is set twice has two entries. Comments,
 * continued lines and escapes are those of Java. Throws `SyntaxError` where Java fails.
 */
export function propertyEntries(text: string): PropertyEntry[] {
  return logicalLines(text).map(({ text, line }) => {
    const match = LINE.exec(text)!;
    return { key: unescape(match[1], line), value: unescape(match[2], line), line };
  });
}

/** The same without the lines. */
export function parseProperties(text: string): [key: string, value: string][] {
  return propertyEntries(text).map(({ key, value }) => [key, value]);
}

interface LogicalLine {
  readonly text: string;
  readonly line: number;
}

/** Lines without comments and blank ones, those that end in an odd number of backslashes joined. */
function logicalLines(text: string): LogicalLine[] {
  const lines: LogicalLine[] = [];
  let open: LogicalLine | null = null;
  for (const [i, natural] of text.split(/\r\n|\n|\r/).entries()) {
    const part: string = natural.replace(/^[ \t\f]+/, "");
    if (open === null && (part === "" || part.startsWith("#") || part.startsWith("!"))) continue;
    const { text: before, line }: LogicalLine = open ?? { text: "", line: i + 1 };
    const joined: string = before + part;
    const backslashes = /\\*$/.exec(joined)![0].length;
    open = backslashes % 2 === 1 ? { text: joined.slice(0, -1), line } : null;
    if (open === null) lines.push({ text: joined, line });
  }
  if (open !== null) lines.push(open);
  return lines;
}

const ESCAPES: Record<string, string> = { t: "\t", n: "\n", r: "\r", f: "\f" };

function unescape(text: string, line: number): string {
  return text.replace(/\\(u[0-9a-fA-F]{4}|[\s\S])/g, (_, escape: string) => {
    if (escape === "u") {
      throw new SyntaxError(`line ${line}: \\u needs four hex digits; a backslash is written \\\\`);
    }
    if (escape.length === 5) return String.fromCharCode(parseInt(escape.slice(1), 16));
    return ESCAPES[escape] ?? escape;
  });
}

/** Writes entries as Java does: what is not printable ASCII is escaped. */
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
