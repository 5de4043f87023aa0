/** Java's regular expressions and replacement strings. */
import { translatePattern, type Translation } from "./java_pattern_syntax.ts";

export interface PatternOptions {
  /** `Pattern.CASE_INSENSITIVE`, which applies to ASCII letters only. */
  readonly ignoreCase?: boolean;
}

/** A parsed replacement string: literal text and group numbers. */
type Replacement = readonly (string | number)[];

/** The runtime compiles an expression at its first use. Past the start, an anchored one fails without backtracking. */
function requireCompilable(anchored: RegExp): void {
  try {
    anchored.lastIndex = 1;
    // For Latin-1 text, the runtime would compile only the parts that can match it.
    anchored.test("\u0100");
  } catch (cause) {
    throw new SyntaxError("it is too large to compile; shorten it", { cause });
  }
}

export class JavaPattern {
  readonly #translation: Translation;
  readonly #whole: RegExp;

  /** Throws `SyntaxError` if the pattern is malformed or cannot be translated exactly. */
  constructor(readonly source: string, { ignoreCase = false }: PatternOptions = {}) {
    try {
      this.#translation = translatePattern(source, ignoreCase);
      this.#whole = new RegExp(`^(?:${this.#translation.source})$`, "vy");
      requireCompilable(this.#whole);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw this.invalid(`Invalid regex: ${error.message}`);
    }
  }

  protected invalid(message: string): Error {
    return new SyntaxError(message);
  }

  get groupCount(): number {
    return this.#translation.groups.length;
  }

  /** Whether the pattern matches the whole text. */
  matches(text: string): boolean {
    this.#whole.lastIndex = 0;
    return this.#whole.test(text);
  }

  /**
   * Compiles `Matcher.replaceFirst` or `replaceAll`, which replace a match even if it is not the whole
   * text. Throws `SyntaxError` if the replacement is malformed or refers to a missing group.
   */
  replacer(replacement: string, scope: "first" | "all" = "first"): (text: string) => string {
    if (this.#translation.isAmbiguous) {
      throw this.invalid("Takhin does not support repeating a group that prefers to be empty");
    }
    const parts = this.#parseReplacement(replacement);
    const expression = new RegExp(this.#translation.source, scope === "all" ? "gv" : "v");
    return (text) =>
      text.replace(expression, (match: string, ...rest) =>
        parts.map((part) => {
          if (typeof part === "string") return part;
          return part === 0 ? match : rest.at(-1)[`g${part}`] ?? "";
        }).join(""));
  }

  #parseReplacement(replacement: string): Replacement {
    const { groups } = this.#translation;
    const tokens = replacement.matchAll(/\\(.)|\$\{(\w+)\}|\$(\d+)|([^\\$]+)|./gs);
    return [...tokens].flatMap(([token, escaped, name, digits, text]): Replacement => {
      if (escaped !== undefined || text !== undefined) return [escaped ?? text];
      if (name !== undefined) {
        const index = groups.findIndex((group) => group.name === name);
        return [this.#checkGroup(index < 0 ? Infinity : index + 1, token)];
      }
      if (digits === undefined) {
        throw this.invalid(`Illegal group reference or escape; write \\${token} for ${token}`);
      }
      // Further digits belong to the reference only while they form an existing group's number.
      let length = Math.max(1, /^0*/.exec(digits)![0].length);
      while (length < digits.length && Number(digits.slice(0, length + 1)) <= groups.length) {
        length++;
      }
      return [this.#checkGroup(Number(digits.slice(0, length)), token), digits.slice(length)];
    });
  }

  #checkGroup(number: number, reference: string): number {
    const { groups } = this.#translation;
    if (number > groups.length) throw this.invalid(`The regex has no group ${reference}`);
    if (groups[number - 1]?.isInexact) {
      throw this.invalid(
        `Takhin does not support ${reference}, because the group is in a lookaround, an atomic ` +
          "group, or a repetition that can skip it",
      );
    }
    return number;
  }
}
