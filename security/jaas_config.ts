/** Parses Java's JAAS syntax, as in `sasl.jaas.config`: a login module and its options. */

export interface JaasModule {
  /** The class name of the login module. */
  readonly module: string;
  readonly options: ReadonlyMap<string, string>;
}

/** Whitespace or a line comment, a word, or a single symbol. */
const TOKEN = /[\0-\x20]+|\/.*|([\w.$\x80-\uffff-]+)|([^])/y;

/** The content of a quoted string. It ends before the closing quote, if there is one. */
const QUOTED = { '"': /(?:\\.|[^"\\\n\r])*/y, "'": /(?:\\.|[^'\\\n\r])*/y };

const FLAGS = ["required", "requisite", "sufficient", "optional"];

const ESCAPES: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

const unescape = (text: string) =>
  text.replace(
    /\\(?:([0-3]?[0-7]{1,2})|(.))/g,
    (_, octal, letter) =>
      octal === undefined ? ESCAPES[letter] ?? letter : String.fromCharCode(parseInt(octal, 8)),
  );

interface Token {
  readonly text: string;
  /** Whether the token is a symbol, such as `=` or `;`. */
  readonly isSymbol: boolean;
}

function tokenize(text: string): Token[] {
  const tokens: Token[] = [];
  // These prevent repeated searches for an end that does not exist, which would take quadratic time.
  const lastCommentEnd = text.lastIndexOf("*/");
  const unclosedUntil = { '"': 0, "'": 0 };
  for (let at = 0; at < text.length;) {
    const first = text[at];
    if (text.startsWith("/*", at) && at + 2 <= lastCommentEnd) {
      at = text.indexOf("*/", at + 2) + 2;
    } else if ((first === '"' || first === "'") && at >= unclosedUntil[first]) {
      QUOTED[first].lastIndex = at + 1;
      const [content] = QUOTED[first].exec(text)!;
      const end = QUOTED[first].lastIndex;
      if (text[end] === first) {
        tokens.push({ text: unescape(content), isSymbol: false });
        at = end + 1;
      } else unclosedUntil[first] = end;
    } else {
      TOKEN.lastIndex = at;
      const [, word, symbol] = TOKEN.exec(text)!;
      if (word ?? symbol) tokens.push({ text: word ?? symbol, isSymbol: word === undefined });
      at = TOKEN.lastIndex;
    }
  }
  return tokens;
}

const isSymbol = (token: Token | undefined, symbol: string) =>
  token?.isSymbol === true && token.text === symbol;

/** Returns the options of all modules as pairs of key and value, even if the text is malformed. */
export function jaasOptions(text: string): [key: string, value: string][] {
  const tokens = tokenize(text);
  return tokens.flatMap((token, i): [string, string][] =>
    isSymbol(token, "=") && i > 0 && i + 1 < tokens.length
      ? [[tokens[i - 1].text, tokens[i + 1].text]]
      : []
  );
}

/** The parser's tokens are in reverse order, so that removing the next ones takes constant time. */
const take = (tokens: Token[], count: number): Token[] => tokens.splice(-count).reverse();

/** Parses one module and removes its tokens. Throws `SyntaxError`. */
function takeModule(tokens: Token[]): JaasModule {
  const [{ text: module, isSymbol: isInvalid }, flag] = take(tokens, 2);
  if (isInvalid) throw new SyntaxError(`expected a login module, got "${module}"`);
  if (flag === undefined || !FLAGS.includes(flag.text.toLowerCase())) {
    const name = module.endsWith("LoginModule") ? module : "the login module";
    throw new SyntaxError(`expected "required" after ${name}`);
  }
  const options = new Map<string, string>();
  while (!isSymbol(tokens.at(-1), ";")) {
    const [key, equals, value] = take(tokens, 3);
    if (key === undefined) throw new SyntaxError("it must end with a semicolon");
    if (key.isSymbol || !isSymbol(equals, "=")) {
      // The token may be the rest of a password that has a space or a quote.
      throw new SyntaxError(
        `expected NAME="VALUE" as option ${options.size + 1}; check the quotes of the previous one`,
      );
    }
    if (value === undefined || value.isSymbol) {
      throw new SyntaxError(`expected a quoted value after "${key.text}="`);
    }
    options.set(key.text, value.text);
  }
  tokens.pop();
  return { module, options };
}

/**
 * Parses a list of modules. Throws `SyntaxError`, which omits option values because they are
 * secret.
 */
function parseJaasConfig(text: string): JaasModule[] {
  const tokens = tokenize(text).reverse();
  const modules: JaasModule[] = [];
  while (tokens.length > 0) modules.push(takeModule(tokens));
  return modules;
}

/** Parses a JAAS file into its modules by section. Throws `SyntaxError`. */
export function parseJaasFile(text: string): Map<string, JaasModule[]> {
  const tokens = tokenize(text).reverse();
  const sections = new Map<string, JaasModule[]>();
  while (tokens.length > 0) {
    const [name, brace] = take(tokens, 2);
    if (name.isSymbol || !isSymbol(brace, "{")) {
      throw new SyntaxError(`expected a section such as "KafkaServer {" at "${name.text}"`);
    }
    const modules: JaasModule[] = [];
    while (tokens.length > 0 && !isSymbol(tokens.at(-1), "}")) modules.push(takeModule(tokens));
    const [end, semicolon] = take(tokens, 2);
    if (end === undefined || !isSymbol(semicolon, ";")) {
      throw new SyntaxError(`section ${name.text} must end with "};"`);
    }
    if (sections.has(name.text)) throw new SyntaxError(`section ${name.text} appears twice`);
    sections.set(name.text, modules);
  }
  return sections;
}

/** Parses a value that must contain exactly one module. Throws `SyntaxError`. */
export function parseJaasModule(text: string): JaasModule {
  const modules = parseJaasConfig(text);
  if (modules.length !== 1) {
    throw new SyntaxError(`expected exactly one login module, got ${modules.length}`);
  }
  return modules[0];
}
