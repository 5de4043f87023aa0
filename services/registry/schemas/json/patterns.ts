/** Matches a schema's regular expressions in bounded time, even if they are malicious. */
import { compileBounded, PatternStepsError } from "../../../../lib/text/bounded_regexp.ts";
import { compilePattern, PatternError } from "../../../../lib/text/re2.ts";
import { InvalidSchemaError } from "../parsed_schema.ts";

export interface TextPattern {
  /**
   * Whether any part of the text matches. Throws `PatternStepsError` if matching exceeds the step
   * limit.
   */
  test(text: string): boolean;
}

export { PatternStepsError };

/** Throws `InvalidSchemaError`. */
function compileText(source: string): TextPattern {
  try {
    return compilePattern(source);
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
  }
  try {
    // RE2 has neither `(?!...)` nor `\1`.
    return compileBounded(source);
  } catch (error) {
    // The library's parser recurses without a limit.
    if (error instanceof RangeError) {
      throw new InvalidSchemaError("the pattern is nested too deeply");
    }
    if (!(error instanceof SyntaxError)) throw error;
    const reason = error.message.replace(/^Invalid regular expression: /, "");
    throw new InvalidSchemaError(`invalid pattern ${reason.slice(0, 300)}`);
  }
}

const NEVER: TextPattern = { test: () => false };

/** Caches the compiled patterns of one schema. */
export class Patterns {
  readonly #compiled = new Map<string, TextPattern>();

  /** Java supports some syntax that we do not. In stored schemas, such patterns never match. */
  constructor(readonly isStored: boolean) {}

  get(source: string): TextPattern {
    let pattern = this.#compiled.get(source);
    if (pattern === undefined) this.#compiled.set(source, pattern = this.#compile(source));
    return pattern;
  }

  #compile(source: string): TextPattern {
    try {
      return compileText(source);
    } catch (error) {
      if (this.isStored && error instanceof InvalidSchemaError) return NEVER;
      throw error;
    }
  }
}
