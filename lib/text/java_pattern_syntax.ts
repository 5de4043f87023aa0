/**
 * Translates the syntax of `java.util.regex.Pattern` to a JavaScript pattern for the `v` flag.
 * It rejects every construct that would match differently.
 */

const PATTERN_CHARACTERS_MAX = 100_000;
const NESTING_MAX = 100;
/** The runtime's compiler takes time that is quadratic in the number of groups. */
const GROUPS_MAX = 1000;

const LINE_ENDS = "\\n\\r\\x85\\u2028\\u2029";
const END = "(?![\\s\\S])";
const OUTSIDE_CRLF = "(?!(?<=\\r)\\n)";
const LAST_LINE_END = `(?:${END}|${OUTSIDE_CRLF}(?=(?:\\r\\n|[${LINE_ENDS}])${END}))`;
const LINE_END = `(?:${END}|${OUTSIDE_CRLF}(?=[${LINE_ENDS}]))`;
const LINE_START = `(?<![^${LINE_ENDS}])${OUTSIDE_CRLF}(?!${END})`;

const ANCHORS = new Map([["A", "^"], ["z", "$"], ["Z", LAST_LINE_END], ["b", "\\b"], ["B", "\\B"]]);
const CONTROLS = new Map([["t", 9], ["n", 10], ["f", 12], ["r", 13], ["a", 7], ["e", 27]]);

/** The predefined classes, as the contents of brackets. */
const CLASSES = new Map(Object.entries({
  d: "0-9",
  w: "0-9A-Za-z_",
  s: " \\t-\\r",
  h: " \\t\\xa0\\u1680\\u180e\\u2000-\\u200a\\u202f\\u205f\\u3000",
  v: "\\n-\\r\\x85\\u2028\\u2029",
}));

const POSIX_CLASSES = new Map(Object.entries({
  Lower: "a-z",
  Upper: "A-Z",
  Alpha: "A-Za-z",
  Digit: "0-9",
  Alnum: "0-9A-Za-z",
  XDigit: "0-9A-Fa-f",
  Punct: "\\x21-\\x2f\\x3a-\\x40\\x5b-\\x60\\x7b-\\x7e",
  Graph: "\\x21-\\x7e",
  Print: "\\x20-\\x7e",
  Blank: " \\t",
  Cntrl: "\\x00-\\x1f\\x7f",
  Space: " \\t-\\r",
  ASCII: "\\x00-\\x7f",
}));

export interface CapturingGroup {
  readonly name: string | undefined;
  /** Whether a match can skip the group. */
  isOptional: boolean;
  /** Whether the captured text can differ from Java's, which keeps that of an earlier or empty repetition. */
  isInexact: boolean;
}

export interface Translation {
  /** Java's group N is named `gN` in it. */
  readonly source: string;
  /** Group N is at index N - 1. */
  readonly groups: readonly CapturingGroup[];
  /** Whether the choice among several possible matches can differ from Java's. */
  readonly isAmbiguous: boolean;
}

interface Part {
  readonly source: string;
  readonly canBeEmpty: boolean;
  /** Whether it can try an empty match before a longer one. */
  readonly prefersEmpty?: boolean;
}

/** Throws `SyntaxError`. */
export function translatePattern(pattern: string, ignoreCase: boolean): Translation {
  if (pattern.length > PATTERN_CHARACTERS_MAX) {
    throw new SyntaxError(`it is longer than ${PATTERN_CHARACTERS_MAX} characters`);
  }
  return new Translator(unquote(pattern), ignoreCase ? "i" : "").translate();
}

/** Replaces `\Q…\E` with escapes. */
function unquote(pattern: string): string {
  return pattern.replace(
    /\\Q(.*?)(?:\\E|$)|\\./gs,
    (text, quoted?: string) =>
      quoted?.replace(/./gsu, (character) => `\\x{${character.codePointAt(0)!.toString(16)}}`) ??
        text,
  );
}

function literal(codePoint: number): string {
  return `\\u{${codePoint.toString(16)}}`;
}

function unsupported(construct: string): SyntaxError {
  return new SyntaxError(`Takhin does not support ${construct}`);
}

class Translator {
  readonly #groups: CapturingGroup[] = [];
  /** The closed groups that have certainly matched at the current position. */
  readonly #matched = new Set<number>();
  readonly #numbersByName = new Map<string, number>();
  #position = 0;
  #depth = 0;
  #lookbehinds = 0;
  #atomicGroups = 0;
  #isAmbiguous = false;
  #hasReferences = false;

  constructor(private readonly pattern: string, private flags: string) {}

  translate(): Translation {
    const { source } = this.#alternatives();
    if (this.#position < this.pattern.length) throw new SyntaxError("unmatched closing ')'");
    if (this.#groups.length + this.#atomicGroups > GROUPS_MAX) {
      throw unsupported(`more than ${GROUPS_MAX} capturing or atomic groups; use (?:...)`);
    }
    if (this.#isAmbiguous && (this.#atomicGroups > 0 || this.#hasReferences)) {
      throw unsupported("repeating a group that can be empty in such a pattern");
    }
    return { source, groups: this.#groups, isAmbiguous: this.#isAmbiguous };
  }

  /** Consumes a match of a sticky expression. */
  #read(expression: RegExp): RegExpExecArray | null {
    expression.lastIndex = this.#position;
    const match = expression.exec(this.pattern);
    if (match !== null) this.#position = expression.lastIndex;
    return match;
  }

  #nested<T>(parse: () => T): T {
    if (++this.#depth > NESTING_MAX) throw unsupported(`more than ${NESTING_MAX} nested levels`);
    const result = parse();
    this.#depth--;
    return result;
  }

  #markOptional(firstGroup: number): void {
    for (let index = firstGroup; index < this.#groups.length; index++) {
      this.#groups[index].isOptional = true;
      this.#matched.delete(index);
    }
  }

  #alternatives(): Part {
    let firstGroup = this.#groups.length;
    const parts = [this.#sequence()];
    while (this.#read(/\|/y)) {
      this.#markOptional(firstGroup);
      firstGroup = this.#groups.length;
      parts.push(this.#sequence());
    }
    if (parts.length > 1) this.#markOptional(firstGroup);
    return {
      source: parts.map((part) => part.source).join("|"),
      canBeEmpty: parts.some((part) => part.canBeEmpty),
      prefersEmpty: parts.some((part, index) =>
        part.canBeEmpty && (part.prefersEmpty || index < parts.length - 1)
      ),
    };
  }

  #sequence(): Part {
    const parts: Part[] = [];
    while (!this.#read(/(?=[|)]|$)/y)) {
      const flags = this.#read(/\(\?([a-zA-Z]*)(?:-([a-zA-Z]*))?\)/y);
      const firstGroup = this.#groups.length;
      if (flags !== null) this.#setFlags(flags[1], flags[2]);
      else parts.push(this.#quantified(this.#atom(), firstGroup));
    }
    return {
      source: parts.map((part) => part.source).join(""),
      canBeEmpty: parts.every((part) => part.canBeEmpty),
      prefersEmpty: parts.some((part) => part.prefersEmpty),
    };
  }

  #setFlags(added: string, removed = ""): void {
    const other = /[^ims]/.exec(added) ?? /[^imsduxU]/.exec(removed);
    if (other !== null) throw unsupported(`the flag (?${other[0]})`);
    this.flags = [...new Set(this.flags + added)].filter((flag) => !removed.includes(flag)).join(
      "",
    );
  }

  #quantified(atom: Part, firstGroup: number): Part {
    const match = this.#read(/([?*+]|\{(\d+)(?:,(\d*))?\})([?+]?)/y);
    if (match === null) return atom;
    const [, quantifier, min, max = min, mode] = match;
    if (max && Number(max) < Number(min)) throw new SyntaxError("illegal repetition range");
    const isOptional = quantifier === "?" || quantifier === "*" || Number(min) === 0;
    const repeats = quantifier !== "?" && max !== "1";
    for (const group of this.#groups.slice(firstGroup)) {
      group.isInexact ||= repeats && (group.isOptional || atom.canBeEmpty);
    }
    if (isOptional) this.#markOptional(firstGroup);
    this.#isAmbiguous ||= atom.canBeEmpty && atom.prefersEmpty === true;
    // Java does not backtrack into the repetitions of a possessive quantifier either.
    const repeated = mode === "+" ? this.#atomic(atom.source) : `(?:${atom.source})`;
    const source = repeated + quantifier + (mode === "?" ? "?" : "");
    return {
      source: mode === "+" ? this.#atomic(source) : source,
      canBeEmpty: isOptional || atom.canBeEmpty,
      prefersEmpty: mode === "?" || atom.prefersEmpty,
    };
  }

  /** A lookahead never backtracks, so consuming what it captured emulates an atomic group. */
  #atomic(source: string): string {
    if (this.#lookbehinds > 0) throw unsupported("possessive matching in a lookbehind");
    const name = `a${this.#atomicGroups++}`;
    return `(?:(?=(?<${name}>${source}))\\k<${name}>)`;
  }

  #atom(): Part {
    if (this.#read(/\(/y)) return this.#nested(() => this.#group());
    const dangling = this.#read(/[?*+{]/y);
    if (dangling !== null) throw new SyntaxError(`dangling meta character '${dangling[0]}'`);
    const assertion = this.#anchor() ?? this.#backreference();
    if (assertion !== null) return { source: assertion, canBeEmpty: true };
    if (this.#read(/\./y)) {
      return {
        source: this.flags.includes("s") ? "[\\s\\S]" : `[^${LINE_ENDS}]`,
        canBeEmpty: false,
      };
    }
    const set = this.#set();
    if (set !== null) return { source: set, canBeEmpty: false };
    const character = this.#character();
    return { source: `[${this.#range(character, character)}]`, canBeEmpty: false };
  }

  #anchor(): string | null {
    const isMultiline = this.flags.includes("m");
    if (this.#read(/\^/y)) return isMultiline ? LINE_START : "^";
    if (this.#read(/\$/y)) return isMultiline ? LINE_END : LAST_LINE_END;
    const escape = this.#read(/\\([AzZbB])/y);
    return escape === null ? null : ANCHORS.get(escape[1])!;
  }

  #backreference(): string | null {
    const match = this.#read(/\\(?:([1-9])|k<(\w+)>)/y);
    if (match === null) return null;
    let number = Number(match[1] ?? this.#numbersByName.get(match[2]) ?? 0);
    while (
      match[1] && number * 10 + parseInt(this.pattern[this.#position]) <= this.#groups.length
    ) {
      number = number * 10 + Number(this.pattern[this.#position++]);
    }
    if (!this.#matched.has(number - 1) || this.#groups[number - 1].isInexact) {
      throw unsupported(`${match[0]}, a reference to a group that may not have matched`);
    }
    if (this.flags.includes("i") || this.#lookbehinds > 0) {
      throw unsupported("a backreference that ignores case or is in a lookbehind");
    }
    this.#hasReferences = true;
    return `\\k<g${number}>`;
  }

  #group(): Part {
    const { flags } = this;
    const index = this.#groups.length;
    const [, kind, name, added, removed] = this.#read(
      /\?(<?[=!]|>)|\?<([a-zA-Z][a-zA-Z0-9]*)>|\?([a-zA-Z]*)(?:-([a-zA-Z]*))?:|/y,
    )!;
    const captures = kind === undefined && added === undefined;
    if (name !== undefined && this.#numbersByName.has(name)) {
      throw new SyntaxError(`the group name ${name} is already defined`);
    }
    if (name !== undefined) this.#numbersByName.set(name, index + 1);
    if (captures) this.#groups.push({ name, isOptional: false, isInexact: false });
    if (added !== undefined) this.#setFlags(added, removed);
    const isLookbehind = kind?.startsWith("<");
    if (isLookbehind) this.#lookbehinds++;
    const body = this.#alternatives();
    if (isLookbehind) this.#lookbehinds--;
    if (!this.#read(/\)/y)) throw new SyntaxError("unclosed group");
    this.flags = flags;
    if (captures) this.#matched.add(index);
    if (kind === undefined) {
      return { ...body, source: `(${captures ? `?<g${index + 1}>` : "?:"}${body.source})` };
    }
    // Java keeps what these groups captured even after it has backtracked past them.
    for (const group of this.#groups.slice(index)) group.isInexact = true;
    if (kind === ">") return { ...body, source: this.#atomic(body.source) };
    return { source: `(?${kind}${body.source})`, canBeEmpty: true };
  }

  /** Reads a bracket expression or a predefined class, if one follows. */
  #set(): string | null {
    if (this.#read(/\[/y)) return this.#nested(() => this.#brackets());
    const match = this.#read(/\\(?:([dwshvDWSHV])|([pP])(?:\{([^}]*)\}|(\w)))/y);
    if (match === null) return null;
    const letter = match[1] ?? match[2];
    const contents = CLASSES.get(letter.toLowerCase()) ?? this.#property(match[3] ?? match[4]);
    return `[${letter < "a" ? "^" : ""}${contents}]`;
  }

  #property(name: string): string {
    const ignoresCase = this.flags.includes("i");
    const posix = POSIX_CLASSES.get(ignoresCase && /^(Lower|Upper)$/.test(name) ? "Alpha" : name);
    if (posix !== undefined) return posix;
    const category = /^(?:Is)?(L[ultmo]?|M[nce]?|N[dlo]?|P[cdseifo]?|S[mcko]?|Z[slp]?|C[cf])$/
      .exec(name)?.[1];
    if (category === undefined) throw unsupported(`the character property ${name}`);
    return `\\p{${ignoresCase && /^L[ult]$/.test(category) ? "LC" : category}}`;
  }

  #brackets(): string {
    const negation = this.#read(/\^?/y)![0];
    const operands = [this.#bracketItem()];
    while (!this.#read(/\]/y)) {
      if (this.#read(/&&(?![&\]])/y)) operands.push("");
      operands[operands.length - 1] += this.#bracketItem();
    }
    return `[${negation}${operands.map((operand) => `[${operand}]`).join("&&")}]`;
  }

  #bracketItem(): string {
    if (this.#read(/$/y)) throw new SyntaxError("unclosed character class");
    if (this.#read(/&&/y)) throw unsupported("&& without two operands");
    const set = this.#set();
    if (set !== null) return set;
    const first = this.#character();
    const last = this.#read(/-(?![[\]]|$)/y) ? this.#character() : first;
    if (last < first) throw new SyntaxError("illegal character range");
    return this.#range(first, last);
  }

  /** Java ignores the case of ASCII letters only. */
  #range(first: number, last: number): string {
    const ranges = [[first, last]];
    if (this.flags.includes("i")) {
      ranges.push([Math.max(first, 0x41) + 0x20, Math.min(last, 0x5a) + 0x20]);
      ranges.push([Math.max(first, 0x61) - 0x20, Math.min(last, 0x7a) - 0x20]);
    }
    return ranges.filter(([from, to]) => from <= to)
      .map(([from, to]) => from === to ? literal(from) : `${literal(from)}-${literal(to)}`).join(
        "",
      );
  }

  #character(): number {
    const plain = this.#read(/[^\\]/uy) ?? this.#read(/\\[^a-zA-Z0-9]/uy);
    if (plain !== null) return plain[0].codePointAt(plain[0][0] === "\\" ? 1 : 0)!;
    const pair = this.#read(/\\u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/y);
    if (pair !== null) {
      return String.fromCharCode(parseInt(pair[1], 16), parseInt(pair[2], 16)).codePointAt(0)!;
    }
    const hex = this.#read(/\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|x\{([\da-fA-F]+)\})/y);
    if (hex !== null) {
      const codePoint = parseInt(hex[1] ?? hex[2] ?? hex[3], 16);
      if (codePoint > 0x10ffff) throw new SyntaxError(`${hex[0]} is not a code point`);
      return codePoint;
    }
    const octal = this.#read(/\\0([0-3][0-7]{2}|[0-7]{1,2})/y);
    if (octal !== null) return parseInt(octal[1], 8);
    const [escape, letter] = this.#read(/\\(.?)/y)!;
    const control = CONTROLS.get(letter);
    if (control === undefined) throw unsupported(`the escape sequence ${escape}`);
    return control;
  }
}
