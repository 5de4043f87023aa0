/** Reading a configuration file, Kafka's `.properties` or YAML, into keys with their lines. */
import { ConfigError } from "../../config/parse.ts";
import { propertyEntries } from "../../lib/text/properties.ts";
import { decodeText, TextEncodingError } from "../../lib/text/text_encoding.ts";
import { parseYaml, yamlKeyLines, type YamlValue } from "../../lib/text/yaml.ts";

export interface FileEntry {
  readonly key: string;
  readonly value: string;
  /** Counted from 1. */
  readonly line: number;
}

export interface ConfigFile {
  readonly path: string;
  readonly format: "properties" | "yaml";
  readonly entries: readonly FileEntry[];
}

/**
 * Reads the file that an option (`--config`) names. Throws `ConfigError`, which names file and line
 * and what to do.
 */
export function readConfigFile(path: string, option: string): ConfigFile {
  const fail = (problem: string): never => {
    throw new ConfigError(option, `${option}: ${problem}`);
  };
  const reason = (error: unknown) => error instanceof Error ? error.message : String(error);
  let text = "";
  try {
    text = textOf(Deno.readFileSync(path));
  } catch (error) {
    if (error instanceof TextEncodingError) fail(`cannot read ${path}: ${error.message}`);
    const isMissing = error instanceof Deno.errors.NotFound;
    fail(`cannot read ${path}: ${isMissing ? "there is no such file" : reason(error)}`);
  }
  const format = formatOf(path, text);
  try {
    const entries = format === "properties" ? propertyEntries(text) : yamlEntries(text);
    return { path, format, entries };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    if (format === "properties") return fail(`${path}, ${error.message}`);
    const hint = PROPERTY_LINE.test(text)
      ? "; with key=value lines its name must end in .properties"
      : "";
    return fail(`${path} is not YAML: ${error.message.split("\n")[0]}${hint}`);
  }
}

/** The file's text. Comments may be in any encoding: nothing depends on them. */
function textOf(bytes: Uint8Array): string {
  let text: string;
  try {
    text = decodeText(bytes);
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    text = decodeText(withPlainComments(bytes));
  }
  if (!text.includes("\0")) return text;
  throw new TextEncodingError("it contains NUL characters; save the file as UTF-8 text");
}

const [TAB, NEWLINE, RETURN, BLANK, QUESTION_MARK] = new TextEncoder().encode("\t\n\r ?");
const COMMENT_SIGNS = new TextEncoder().encode("#!");

/** The same bytes, with question marks in comments for everything that is not ASCII. */
function withPlainComments(bytes: Uint8Array): Uint8Array {
  let isStart = true;
  let isComment = false;
  return bytes.map((byte) => {
    if (byte === NEWLINE || byte === RETURN) {
      isStart = true;
      isComment = false;
    } else if (isStart && byte !== TAB && byte !== BLANK) {
      isStart = false;
      isComment = COMMENT_SIGNS.includes(byte);
    }
    return isComment && byte > 0x7f ? QUESTION_MARK : byte;
  });
}

/** The first line that says anything, where it is `key=value`. */
const PROPERTY_LINE = /^(?:[ \t]*(?:[#!].*)?(?:\r\n|\n|\r))*[ \t]*[\w.-]+[ \t]*=/;

/** By the name's ending, else by the first line: `key=value`, as Kafka's files have, or YAML. */
function formatOf(path: string, text: string): ConfigFile["format"] {
  if (/\.properties$/i.test(path)) return "properties";
  if (/\.ya?ml$/i.test(path)) return "yaml";
  return PROPERTY_LINE.test(text) ? "properties" : "yaml";
}

function yamlEntries(text: string): FileEntry[] {
  const document = parseYaml(text);
  if (document === null) return [];
  if (typeof document !== "object" || Array.isArray(document)) {
    throw new SyntaxError('it must hold "key: value" lines, with a blank after the colon');
  }
  const lines = yamlKeyLines(text);
  return [...flatten("", document)].map(([key, value]) => ({
    key,
    value,
    line: lineOf(key, lines),
  }));
}

/** The line of a key, or of the nearest mapping around it whose line is known. */
function lineOf(key: string, lines: ReadonlyMap<string, number>): number {
  for (let path = key; path !== ""; path = path.slice(0, Math.max(0, path.lastIndexOf(".")))) {
    const line = lines.get(path);
    if (line !== undefined) return line;
  }
  return 1;
}

/** `log: {dirs: x}` says the same as `log.dirs: x`; a list is joined by commas. */
function* flatten(
  prefix: string,
  map: { [key: string]: YamlValue },
): Generator<[key: string, value: string]> {
  for (const [name, value] of Object.entries(map)) {
    const key = prefix === "" ? name : `${prefix}.${name}`;
    // A lone tilde is YAML's null, not somebody's home folder.
    if (value === null || value === "~") yield [key, ""];
    else if (typeof value === "string") yield [key, value];
    else if (!Array.isArray(value)) yield* flatten(key, value);
    else if (value.every((item) => typeof item === "string")) yield [key, value.join(",")];
    else throw new SyntaxError(`${key}: a list may only hold plain values`);
  }
}
