/** Reads connector configs and offsets from a file or standard input. */
import { Buffer } from "node:buffer";
import { ArgumentError, type Arguments, type Options } from "../../../lib/text/args.ts";
import { isExactNumber, parseExactJson } from "../../../lib/text/exact_json.ts";
import { isContainer } from "../../../lib/text/json_path.ts";
import { keyValue } from "../../command.ts";
import { InputFile } from "../../format/input_file.ts";
import { decodeConfigText } from "../../config/file.ts";
import { parseProperties } from "../../../lib/text/properties.ts";
import { TextEncodingError } from "../../../lib/text/text_encoding.ts";

const INPUT_BYTES_MAX = 16 * 1024 * 1024;

const STATES = ["running", "paused", "stopped"];

export const CLASS_KEY = "connector.class";

export const SET_OPTION = { value: "KEY=VALUE", repeated: true, summary: "Config to set" } as const;

export const DEFINITION_OPTIONS = {
  name: { value: "NAME", summary: "Name of the connector (default: the name in FILE)" },
  set: { ...SET_OPTION, summary: "Config to set, which overrides FILE" },
} as const satisfies Options;

export const STATE_OPTION = {
  value: "STATE",
  choices: STATES,
  summary: "State of a new connector: running (default), paused or stopped",
} as const;

export const DEFINITION_HELP =
  'FILE is JSON: either {"name": NAME, "config": {KEY: VALUE, ...}}, or only the config. It can\n' +
  "also be a .properties file. Use - for standard input.";

export interface Definition {
  readonly name: string;
  /** Includes `name`. */
  readonly config: Readonly<Record<string, string>>;
  readonly initialState: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

export const inputName = (path: string): string => path === "-" ? "standard input" : path;

const isObject = (value: unknown): value is Fields => isContainer(value) && !Array.isArray(value);

/** Reads a file, or standard input if the path is `-`. Throws `ArgumentError`. */
async function readText(args: Arguments, path: string): Promise<string> {
  if (path === "-" && args.text("user") !== undefined && args.text("password-file") === undefined) {
    throw new ArgumentError("standard input cannot also provide the password; use --password-file");
  }
  using file = await InputFile.open(path === "-" ? undefined : path);
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of file.chunks()) {
    if ((length += chunk.length) > INPUT_BYTES_MAX) {
      throw new ArgumentError(`${inputName(path)} is larger than ${INPUT_BYTES_MAX} bytes`);
    }
    chunks.push(chunk);
  }
  try {
    return decodeConfigText(Buffer.concat(chunks));
  } catch (error) {
    if (!(error instanceof TextEncodingError)) throw error;
    // The decoder's message may quote a password.
    const position = error.line === null ? "" : ` (line ${error.line})`;
    throw new ArgumentError(
      `${inputName(path)} is not valid Unicode text${position}; save it as UTF-8`,
    );
  }
}

/** Replaces comments that start a line with spaces, which preserves positions. No JSON string spans lines. */
function blankComments(text: string): string {
  return text.replace(
    /(?<![^\r\n])[ \t]*(?:(?:[#!]|\/\/)[^\r\n]*|\/\*[^]*?\*\/)/g,
    (comment) => comment.replace(/[^\r\n]/g, " "),
  );
}

function parseJsonObject(text: string, path: string): Fields {
  let value: unknown;
  try {
    value = parseExactJson(blankComments(text));
  } catch (error) {
    // The parser's message may quote a password, so only the position is reported.
    const position = / \(line \d+ column \d+\)$/.exec(String(error))?.[0] ?? "";
    throw new ArgumentError(
      `${inputName(path)} is not valid JSON${position}; expected one object with double-quoted ` +
        "strings, no trailing commas, and comments only on separate lines",
    );
  }
  if (isObject(value)) return value;
  throw new ArgumentError(`${inputName(path)} must contain a JSON object`);
}

/** Reads a JSON object, from standard input if the path is `-`. Throws `ArgumentError`. */
export async function readJsonObject(args: Arguments, path: string): Promise<Fields> {
  return parseJsonObject(await readText(args, path), path);
}

/** Almost any text, including YAML, is a valid properties file, so the name or first line must indicate one. */
function parseConfig(text: string, path: string): Fields {
  const start = blankComments(text).trimStart();
  const isProperties = /^[\w.-]+[ \t]*=/.test(start) ||
    (/\.properties$/i.test(path) && !start.startsWith("{"));
  if (!isProperties) return parseJsonObject(text, path);
  try {
    return Object.fromEntries(parseProperties(text));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ArgumentError(`${inputName(path)}, ${error.message}`);
  }
}

function toText(value: unknown, key: string): string {
  if (isExactNumber(value)) return value.rawJSON;
  if (typeof value !== "object") return String(value);
  throw new ArgumentError(`the value of "${key}" must be a string, a number or a boolean`);
}

/** `tasks` and `type` are ignored, so that the response of `GET /connectors/NAME` is valid input. */
function unwrap(fields: Fields): { name?: unknown; config: Fields; state?: unknown } {
  const { name, config, initial_state: state, tasks: _tasks, type: _type, ...others } = fields;
  if (!isObject(config)) return { config: fields };
  const [unknown] = Object.keys(others);
  if (unknown === undefined) return { name, config, state };
  throw new ArgumentError(`unknown field "${unknown}"; move it into "config"`);
}

function initialState(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined;
  const text = toText(value, "initial_state");
  if (STATES.includes(text.toLowerCase())) return text.toUpperCase();
  throw new ArgumentError(`"${text}" is not a valid state; expected ${STATES.join(", ")}`);
}

/** Combines FILE, `--set`, `--name` and `--state`. Throws `ArgumentError`. */
export async function readDefinition(args: Arguments): Promise<Definition> {
  const [path, surplus] = args.positional;
  if (surplus !== undefined) throw new ArgumentError(`unexpected argument ${surplus}`);
  const overrides = new Map(args.texts("set").map((text) => keyValue(text, "set")));
  if (path === undefined && overrides.size === 0) {
    throw new ArgumentError(
      "missing argument: a JSON or .properties file, or - for standard input",
    );
  }
  const file = unwrap(path === undefined ? {} : parseConfig(await readText(args, path), path));
  const entries = Object.entries({ ...file.config, ...Object.fromEntries(overrides) });
  const config = new Map(entries.map(([key, value]) => [key, toText(value, key)]));
  const chosen = args.text("name") ?? overrides.get("name");
  const outer = file.name === undefined ? undefined : toText(file.name, "name");
  if (chosen === undefined && outer !== undefined && outer !== (config.get("name") ?? outer)) {
    throw new ArgumentError(
      `the connector has two names, "${outer}" and "${config.get("name")}"; remove one of them`,
    );
  }
  const name = (chosen ?? outer ?? config.get("name"))?.trim();
  if (!name) throw new ArgumentError('the connector has no name; use --name, or set "name"');
  if (!config.get(CLASS_KEY)?.trim()) {
    throw new ArgumentError(`${CLASS_KEY} is missing; \`takhin connector plugins\` lists them`);
  }
  return {
    name,
    config: Object.fromEntries(config.set("name", name)),
    initialState: initialState(args.text("state") ?? file.state),
  };
}
