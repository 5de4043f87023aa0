/** Converts a connector's config to and from JSON text, in which passwords can be hidden. */

export type Config = ReadonlyMap<string, string>;

/** Replaces a password on the screen, as in Kafka's logs. */
export const HIDDEN = "[hidden]";

const CLASS_KEY = "connector.class";

/** The keys of converters and of other vendors' plugins are not declared, so they are recognized by name. */
const SECRET_NAME =
  /(password|passwd|secret|token|credentials?|authorization|jaas\.config|user\.info|sslkey|(api|access|private|keystore)[._-]?key)$/i;

/** A password in a URL, a connection string or an HTTP header. */
const EMBEDDED_SECRET =
  /:\/\/[^/\s]*:[^/\s]*@|(password|secret|token|api[_-]?key|authorization)\s*[=:]/i;

const ONLY_VARIABLE = /^\$\{\w+:[^}]*\}$/;

/** `passwordKeys` are the keys that the plugin declares as passwords. A variable is not a secret. */
export function isSecret(key: string, value: string, passwordKeys: ReadonlySet<string>): boolean {
  if (ONLY_VARIABLE.test(value)) return false;
  return passwordKeys.has(key) || SECRET_NAME.test(key) || EMBEDDED_SECRET.test(value);
}

/** Pass null for `passwordKeys` to show all values. The name and the class come first. */
export function formatConfig(config: Config, passwordKeys: ReadonlySet<string> | null): string {
  const keys = new Set([...["name", CLASS_KEY].filter((key) => config.has(key)), ...config.keys()]);
  const entries = [...keys].map((key) => {
    const value = config.get(key)!;
    const isHidden = passwordKeys !== null && value !== "" && isSecret(key, value, passwordKeys);
    return [key, isHidden ? HIDDEN : value];
  });
  return JSON.stringify(Object.fromEntries(entries), null, 2);
}

export interface JsonProblem {
  readonly code:
    | "syntax"
    | "notObject"
    | "notScalar"
    | "unknownField"
    | "twoNames"
    | "hidden"
    | "state";
  /** The key or field, or the line of a syntax error if the browser reports it. */
  readonly subject: string;
}

export interface ParsedConfig {
  readonly config: Config;
  readonly initialState?: "RUNNING" | "PAUSED" | "STOPPED";
}

/** The fields of a request to create a connector, and of the response to `GET /connectors/NAME`. */
const WRAPPER_FIELDS = ["name", "config", "initial_state", "tasks", "type"];

const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

type Fields = Readonly<Record<string, unknown>>;

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Numbers become strings before they are parsed, so that 64-bit integers stay exact. */
function parseFields(text: string): { readonly fields: Fields } | JsonProblem {
  try {
    if (!isObject(JSON.parse(text))) return { code: "notObject", subject: "" };
  } catch (error) {
    // The browser's message may quote a password.
    return { code: "syntax", subject: /line (\d+) column/.exec(String(error))?.[1] ?? "" };
  }
  const quoted = text.replace(STRING_OR_NUMBER, (token) => token[0] === '"' ? token : `"${token}"`);
  return { fields: JSON.parse(quoted) };
}

function toConfig(fields: Fields, previous: Config): ParsedConfig | JsonProblem {
  const config = new Map<string, string>();
  for (const [key, value] of Object.entries(fields)) {
    if (typeof value === "object") return { code: "notScalar", subject: key };
    if (value === HIDDEN && !previous.has(key)) return { code: "hidden", subject: key };
    config.set(key, value === HIDDEN ? previous.get(key)! : String(value));
  }
  return { config };
}

/** Accepts `{name, config}` and the flat map. A hidden password keeps its value in `previous`. */
export function parseConfig(text: string, previous: Config): ParsedConfig | JsonProblem {
  if (text.trim() === "") return { config: new Map() };
  const parsed = parseFields(text);
  if ("code" in parsed) return parsed;
  const { fields } = parsed;
  if (!isObject(fields.config)) return toConfig(fields, previous);
  const unknown = Object.keys(fields).find((field) => !WRAPPER_FIELDS.includes(field));
  if (unknown !== undefined) return { code: "unknownField", subject: unknown };
  const { name = fields.config.name, initial_state: state = null } = fields;
  if (name !== (fields.config.name ?? name)) return { code: "twoNames", subject: "name" };
  const initialState = (["RUNNING", "PAUSED", "STOPPED"] as const)
    .find((each) => each === String(state).toUpperCase());
  if (state !== null && initialState === undefined) {
    return { code: "state", subject: String(state) };
  }
  const result = toConfig({ ...name !== undefined && { name }, ...fields.config }, previous);
  return "code" in result || initialState === undefined ? result : { ...result, initialState };
}

/** Returns the keys that differ, with null for a removed key. */
export function changedKeys(before: Config, after: Config): Map<string, string | null> {
  const keys = [...new Set([...before.keys(), ...after.keys()])];
  return new Map(
    keys.filter((key) => before.get(key) !== after.get(key))
      .map((key) => [key, after.get(key) ?? null]),
  );
}
