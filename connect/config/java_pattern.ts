/** Java's regular expressions and replacement strings, as config values. */
import { type ConfigKey, customKey, InvalidValue, type KeyOptions } from "./config_def.ts";
import { translatePattern, type Translation } from "./java_pattern_syntax.ts";

export interface PatternOptions {
  /** `Pattern.CASE_INSENSITIVE`, which applies to ASCII letters only. */
  readonly ignoreCase?: boolean;
}

/** A parsed replacement string: literal text and group numbers. */
type Replacement = readonly (string | number)[];

export class JavaPattern {
  readonly #translation: Translation;
  readonly #whole: RegExp;

  /** Throws `InvalidValue` if the pattern is malformed or cannot be translated exactly. */
  constructor(readonly source: string, { ignoreCase = false }: PatternOptions = {}) {
    try {
      this.#translation = translatePattern(source, ignoreCase);
      this.#whole = new RegExp(`^(?:${this.#translation.source})$`, "v");
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw new InvalidValue(`Invalid regex: ${error.message}`);
    }
  }

  /** Whether the pattern matches the whole text. */
  matches(text: string): boolean {
    return this.#whole.test(text);
  }

  /**
   * Compiles `Matcher.replaceFirst`, which replaces the leftmost match even if it is not the whole
   * text. Throws `InvalidValue` if the replacement is malformed or refers to a missing group.
   */
  replacer(replacement: string): (text: string) => string {
    if (this.#translation.isAmbiguous) {
      throw new InvalidValue("Takhin does not support repeating a group that prefers to be empty");
    }
    const parts = this.#parseReplacement(replacement);
    const expression = new RegExp(this.#translation.source, "v");
    return (text) => {
      const match = expression.exec(text);
      if (match === null) return text;
      const expanded = parts.map((part) => {
        if (typeof part === "string") return part;
        return part === 0 ? match[0] : match.groups![`g${part}`] ?? "";
      });
      const end = match.index + match[0].length;
      return text.slice(0, match.index) + expanded.join("") + text.slice(end);
    };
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
        throw new InvalidValue(`Illegal group reference or escape; write \\${token} for ${token}`);
      }
      // Further digits belong to the reference only while they form an existing group's number.
      let length = digits.length;
      while (length > 1 && Number(digits.slice(0, length)) > groups.length) length--;
      return [this.#checkGroup(Number(digits.slice(0, length)), token), digits.slice(length)];
    });
  }

  #checkGroup(number: number, reference: string): number {
    const { groups } = this.#translation;
    if (number > groups.length) throw new InvalidValue(`The regex has no group ${reference}`);
    if (groups[number - 1]?.isInexact) {
      throw new InvalidValue(
        `Takhin does not support ${reference}, because the group is in a lookaround, an atomic ` +
          "group, or a repetition that can skip it",
      );
    }
    return number;
  }
}

/** Parses Debezium's comma-separated patterns, which ignore case. `\,` is a comma within a pattern. */
export function parsePatternList(text: string): readonly JavaPattern[] {
  return (text.match(/(?:\\.?|[^\\,])+/gs) ?? [])
    .map((part) => new JavaPattern(part.trim().replaceAll("\\,", ","), { ignoreCase: true }));
}

/** Declares a key whose value is a pattern. */
export function patternKey<O extends KeyOptions & PatternOptions>(
  options: O,
): ConfigKey<O extends { readonly default: null } ? JavaPattern | null : JavaPattern> {
  return customKey("STRING", options, (text) => new JavaPattern(text, options));
}
