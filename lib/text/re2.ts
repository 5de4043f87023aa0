/**
 * Regular expressions with RE2's syntax and linear-time matching. Only this file imports `re2js`.
 */
import { RE2JS, RE2JSException } from "re2js";

/**
 * The maximum size of a compiled pattern. Matching costs up to this times the input length, so the
 * limit keeps a short pattern, such as `(a{0,1000})` repeated, from blocking the event loop. Real
 * patterns are smaller.
 */
const PROGRAM_INSTRUCTIONS_MAX = 20_000;

/** The compiler expands each Unicode class, such as `\pL`, which takes up to a millisecond. */
const UNICODE_CLASSES_MAX = 32;

/** The compiler visits every code point of a case-insensitive range: this many take about 30 ms. */
const FOLDED_CODE_POINTS_MAX = 300_000;

/** A pattern is invalid or too large. */
export class PatternError extends Error {
  override name = "PatternError";
}

/** A compiled pattern. */
export interface Pattern {
  /** Whether the pattern matches the whole text. */
  matches(text: string): boolean;
  /** Whether the pattern matches any part of the text. */
  test(text: string): boolean;
  /** The source text. */
  pattern(): string;
  /** The number of instructions. Matching takes up to this many steps per character. */
  programSize(): number;
}

/** Compiles a pattern. Throws `PatternError` if it is malformed or too large. */
export function compilePattern(
  source: string,
  instructionsMax = PROGRAM_INSTRUCTIONS_MAX,
): Pattern {
  const tooLarge = source.length > instructionsMax ||
    estimatedInstructions(source) > instructionsMax || hasExpensiveClasses(source);
  if (tooLarge) throw new PatternError("it is too large");
  try {
    return RE2JS.compile(source);
  } catch (error) {
    if (error instanceof RE2JSException) throw new PatternError(error.message);
    throw error;
  }
}

const IGNORES_CASE = /\(\?[msU]*i/;
const RANGE_END = /-(?=\\x\{([0-9a-f]+)\}|\\?([^\0-\x7f]))/giu;

/** No higher code point has a case. */
const CASED_CODE_POINT_MAX = 0x1e943;

/** Whether the character classes could take long to compile. Overestimates, because it does not parse. */
function hasExpensiveClasses(source: string): boolean {
  if ((source.match(/\\p/gi)?.length ?? 0) > UNICODE_CLASSES_MAX) return true;
  if (!IGNORES_CASE.test(source)) return false;
  let codePoints = 0;
  for (const [, hex, character] of source.matchAll(RANGE_END)) {
    codePoints += Math.min(character?.codePointAt(0) ?? parseInt(hex, 16), CASED_CODE_POINT_MAX);
  }
  return codePoints > FOLDED_CODE_POINTS_MAX;
}

/** The state of one parenthesized group. */
interface Level {
  size: number;
  /** The size of the last element, which a repetition multiplies. */
  last: number;
}

const REPETITION = /\{(\d+)(?:,(\d*))?\}/y;
const CLASS = /\[\^?\]?(?:\[:[^\]]*:\]|\\[^]|[^\]\\])*\]/y;

/**
 * Estimates the compiled size without compiling, which can itself take seconds. The result is
 * meaningless for a malformed pattern.
 */
function estimatedInstructions(source: string): number {
  const outer: Level[] = [];
  let level: Level = { size: 0, last: 0 };
  let at = 0;
  /** False after the first unclosed bracket, because no later one can be closed either. */
  let canCloseClass = true;
  const add = (size: number) => {
    level.size += size;
    level.last = size;
  };
  /** Matches `expression` at the current position and advances past it. */
  const consume = (expression: RegExp): RegExpExecArray | null => {
    expression.lastIndex = at;
    const found = expression.exec(source);
    if (found !== null) at = expression.lastIndex;
    return found;
  };
  while (at < source.length) {
    const repetition = consume(REPETITION);
    if (repetition !== null) {
      const times = Number(repetition[2] || repetition[1]) + 1;
      level.size += level.last * (times - 1);
      level.last *= times;
      continue;
    }
    const character = source[at];
    if (character === "[" && canCloseClass) {
      canCloseClass = consume(CLASS) !== null;
      if (canCloseClass) {
        add(1);
        continue;
      }
    }
    at += character === "\\" ? 2 : 1;
    if (character === "(") {
      outer.push(level);
      level = { size: 0, last: 0 };
    } else if (character === ")" && outer.length > 0) {
      const inner = level.size + 2;
      level = outer.pop()!;
      add(inner);
    } else {
      add(1);
    }
  }
  return outer.reduce((sum, { size }) => sum + size, level.size);
}
