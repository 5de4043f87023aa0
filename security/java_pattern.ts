/** Translates Java regular expressions, so that mapping rules written for Kafka work unchanged. */

/** Java's POSIX character classes, as the contents of a bracket expression. */
const CLASSES: Readonly<Record<string, string>> = {
  Lower: "a-z",
  Upper: "A-Z",
  Alpha: "A-Za-z",
  Digit: "0-9",
  Alnum: "0-9A-Za-z",
  Punct: "!-\\/:-@\\[-`\\{-~",
  Space: " \\t\\n\\v\\f\\r",
  ASCII: "\\x00-\\x7f",
};

/** Anchors for the start and end of input, regardless of the multiline flag. */
const ANCHORS: Readonly<Record<string, string>> = {
  A: "(?<![^])",
  z: "(?![^])",
  Z: "(?=\\n?(?![^]))",
};

/** Syntax that may need translation: quoted text, classes, anchors, other escapes, and brackets. */
const JAVA_SYNTAX = /\\Q(.*?)(?:\\E|$)|\\p\{(\w+)\}|\\([^])|\[|\]|&&/g;

/** The characters that may be escaped in Unicode mode. */
const ESCAPABLE = /[\w^$\\.*+?()[\]{}|/]/;

/**
 * Translates a pattern, including leading flags such as `(?i)`, and adds `extraFlags`. Throws
 * `SyntaxError` for syntax without a JavaScript equivalent.
 */
export function javaPattern(pattern: string, extraFlags = ""): RegExp {
  const flags = /^\(\?([ims]+)\)/.exec(pattern);
  const isUnicode = /\\[pP]\{/.test(pattern);
  let isInBrackets = false;
  const source = pattern.slice(flags?.[0].length ?? 0).replace(
    JAVA_SYNTAX,
    (text, quoted?: string, name?: string, escaped?: string) => {
      if (quoted !== undefined) return RegExp.escape(quoted);
      if (name !== undefined) {
        const characters = CLASSES[name];
        return characters === undefined ? text : isInBrackets ? characters : `[${characters}]`;
      }
      if (escaped !== undefined) {
        if (!isInBrackets && escaped in ANCHORS) return ANCHORS[escaped];
        const isPlain = isUnicode && !ESCAPABLE.test(escaped) && !(isInBrackets && escaped === "-");
        return isPlain ? escaped : text;
      }
      if (isInBrackets && (text === "[" || text === "&&")) {
        throw new SyntaxError(`"${pattern}" has nested character classes, which are not supported`);
      }
      if (text !== "&&") isInBrackets = text === "[";
      return text;
    },
  );
  return new RegExp(source, (flags?.[1] ?? "") + extraFlags + (isUnicode ? "u" : ""));
}

type Groups = readonly (string | undefined)[];

/**
 * Expands a Java replacement string: `$1` and `${name}` are groups, and `\` escapes the next
 * character.
 */
function expand(replacement: string, groups: Groups, named: Readonly<Record<string, string>>) {
  return replacement.replace(
    /\\(.)|\$\{(\w+)\}|\$(\d+)/g,
    (text, escaped?: string, name?: string, digits = "") => {
      if (escaped !== undefined) return escaped;
      if (name !== undefined) return named[name] ?? "";
      let length = digits.length;
      while (length > 1 && Number(digits.slice(0, length)) >= groups.length) length--;
      const group = Number(digits.slice(0, length));
      return group < groups.length ? (groups[group] ?? "") + digits.slice(length) : text;
    },
  );
}

/**
 * Throws `SyntaxError` if a `$` does not refer to a group, because Java would fail for every name.
 */
export function requireGroups(replacement: string): void {
  const rest = replacement.replace(/\\.|\$(?:\d|\{\w+\})/g, "");
  if (rest.includes("$")) {
    throw new SyntaxError(`"${replacement}" has a $ without a group; write \\$`);
  }
}

/** Java's `replaceAll`, or `replaceFirst` if the pattern lacks the `g` flag. */
export function javaReplace(text: string, pattern: RegExp, replacement: string): string {
  return text.replace(pattern, (...found) => {
    const named = found.at(-1);
    const groups = found.slice(0, found.findIndex((each) => typeof each === "number"));
    return expand(replacement, groups, typeof named === "object" ? named : {});
  });
}
