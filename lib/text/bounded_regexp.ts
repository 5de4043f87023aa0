/**
 * A backtracking matcher for JavaScript regular expressions, with a step limit. It runs user
 * patterns that RE2 does not support (`(?!...)`, `\1`), on which the built-in engine could block
 * for hours. Only this file imports `@eslint-community/regexpp`.
 */
import { type AST, RegExpParser } from "@eslint-community/regexpp";

/** The step limit per input, which takes a few milliseconds. */
const STEPS_MAX = 200_000;

/** Matching exceeded the step or recursion limit. */
export class PatternStepsError extends Error {
  override name = "PatternStepsError";
}

interface Run {
  readonly text: string;
  steps: number;
  /** The start and end of each group's match. */
  readonly groups: Map<AST.CapturingGroup, readonly [number, number]>;
}

/** Tries to match at `at`, then calls the continuation `next` with the end of the match. */
type Matcher = (run: Run, at: number, next: (at: number) => boolean) => boolean;

function step(run: Run): void {
  if (++run.steps > STEPS_MAX) throw new PatternStepsError("matching this text takes too long");
}

/** Throws `SyntaxError`. */
export function compileBounded(source: string): { test(text: string): boolean } {
  let unicode = true;
  let pattern: AST.Pattern;
  const parse = () => new RegExpParser().parsePattern(source, 0, source.length, { unicode });
  try {
    pattern = parse();
  } catch {
    // The non-Unicode grammar allows identity escapes such as `\-`.
    unicode = false;
    pattern = parse();
  }
  const match = new Compiler(unicode).alternatives(pattern.alternatives);
  return {
    test(text) {
      const run: Run = { text, steps: 0, groups: new Map() };
      try {
        for (let at = 0; at <= text.length; at++) {
          run.groups.clear();
          if (match(run, at, () => true)) return true;
        }
      } catch (error) {
        if (error instanceof RangeError) {
          throw new PatternStepsError("matching this text recurses too deeply");
        }
        throw error;
      }
      return false;
    },
  };
}

/** Returns the length of the character at `at` if it is in a set, and 0 otherwise. */
type CharacterTest = (text: string, at: number) => number;

class Compiler {
  constructor(readonly unicode: boolean) {}

  alternatives(alternatives: readonly AST.Alternative[]): Matcher {
    const matchers = alternatives.map(({ elements }) => this.sequence(elements));
    if (matchers.length === 1) return matchers[0];
    return (run, at, next) => matchers.some((match) => match(run, at, next));
  }

  sequence(elements: readonly AST.Element[]): Matcher {
    let rest: Matcher = (_, at, next) => next(at);
    for (const element of elements.toReversed()) {
      const [match, after] = [this.element(element), rest];
      rest = (run, at, next) => {
        step(run);
        return match(run, at, (end) => after(run, end, next));
      };
    }
    return rest;
  }

  element(element: AST.Element): Matcher {
    switch (element.type) {
      case "Assertion":
        return this.assertion(element);
      case "Quantifier":
        return this.quantifier(element);
      case "Group":
        return this.alternatives(element.alternatives);
      case "CapturingGroup": {
        const match = this.alternatives(element.alternatives);
        return (run, at, next) => {
          const before = run.groups.get(element);
          const isMatch = match(run, at, (end) => {
            run.groups.set(element, [at, end]);
            return next(end);
          });
          if (!isMatch && before !== undefined) run.groups.set(element, before);
          return isMatch;
        };
      }
      case "Backreference": {
        const groups = [element.resolved].flat();
        return (run, at, next) => {
          const [start, end] = groups.map((group) => run.groups.get(group)).find(Boolean) ?? [0, 0];
          const text = run.text.slice(start, end);
          run.steps += text.length;
          return run.text.startsWith(text, at) && next(at + text.length);
        };
      }
      default: {
        const test = this.character(element);
        return (run, at, next) => {
          const length = test(run.text, at);
          return length > 0 && next(at + length);
        };
      }
    }
  }

  /** The built-in engine is safe for matching a single character. */
  character(element: AST.Element): CharacterTest {
    const expression = new RegExp(element.raw, this.unicode ? "uy" : "y");
    return (text, at) => {
      expression.lastIndex = at;
      return expression.test(text) ? expression.lastIndex - at : 0;
    };
  }

  quantifier({ element, min, max, greedy }: AST.Quantifier): Matcher {
    if (/^Character/.test(element.type)) return this.run(this.character(element), min, max, greedy);
    const match = this.element(element);
    const repeat = (
      run: Run,
      at: number,
      count: number,
      next: (at: number) => boolean,
    ): boolean => {
      step(run);
      const more = () =>
        count < max &&
        // A repetition that consumes nothing would loop forever.
        match(run, at, (end) => (end > at || count < min) && repeat(run, end, count + 1, next));
      if (count < min) return more();
      return greedy ? more() || next(at) : next(at) || more();
    };
    return (run, at, next) => repeat(run, at, 0, next);
  }

  /** Matches a repeated character iteratively, so that long input does not overflow the stack. */
  run(test: CharacterTest, min: number, max: number, greedy: boolean): Matcher {
    return (run, at, next) => {
      const ends = [at];
      const consume = () => {
        step(run);
        const end = ends.at(-1)!;
        const length = ends.length <= max ? test(run.text, end) : 0;
        if (length > 0) ends.push(end + length);
        return length > 0;
      };
      while (ends.length <= min) if (!consume()) return false;
      if (!greedy) {
        do if (next(ends.at(-1)!)) return true; while (consume());
        return false;
      }
      while (consume());
      for (let count = ends.length - 1; count >= min; count--) if (next(ends[count])) return true;
      return false;
    };
  }

  assertion(assertion: AST.Assertion): Matcher {
    if (assertion.kind === "lookahead") {
      const match = this.alternatives(assertion.alternatives);
      return (run, at, next) => match(run, at, () => true) !== assertion.negate && next(at);
    }
    if (assertion.kind === "lookbehind") {
      const match = this.alternatives(assertion.alternatives);
      return (run, at, next) => {
        let isFound = false;
        for (let start = at; start >= 0 && !isFound; start--) {
          isFound = match(run, start, (end) => end === at);
        }
        return isFound !== assertion.negate && next(at);
      };
    }
    const expression = new RegExp(assertion.raw, this.unicode ? "uy" : "y");
    return (run, at, next) => {
      expression.lastIndex = at;
      return expression.test(run.text) && next(at);
    };
  }
}
