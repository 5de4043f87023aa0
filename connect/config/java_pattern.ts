/** Java's regular expressions, as config values. */
import { JavaPattern as Pattern, type PatternOptions } from "../../lib/text/java_pattern.ts";
import { type ConfigKey, customKey, InvalidValue, type KeyOptions } from "./config_def.ts";

/** Throws `InvalidValue` instead of `SyntaxError`. */
export class JavaPattern extends Pattern {
  protected override invalid(message: string): Error {
    return new InvalidValue(message);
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
