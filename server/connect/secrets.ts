/**
 * Resolves the config provider variables (KIP-297) of a connector config, and removes the resolved values from
 * text that leaves the node. Only the files and variables that the node's config lists are available.
 */
import { join } from "node:path";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { PROVIDER_REFERENCE } from "../../config/provider_references.ts";
import type { RawConfig } from "../../connect/config/config_def.ts";
import { accessTo } from "../../connect/config/file_access.ts";
import { redactor } from "../../connect/config/redactor.ts";
import { ConfigError } from "../../connect/data/errors.ts";
import { parseProperties } from "../../lib/text/properties.ts";
import { secretFileAccess } from "./protected_paths.ts";

const FILE_BYTES_MAX = 1024 * 1024;
const REFERENCES_MAX = 100;

const DIRECTORIES_KEY = "takhin.connect.secret.dirs";
const VARIABLES_KEY = "takhin.connect.secret.variables";

/** The message is the reason. */
class UnresolvedError extends Error {}

/** Every failure has the same message, so that it does not reveal which files exist elsewhere. */
async function readFile(path: string, config: BrokerConfig): Promise<string> {
  const real = await Deno.realPath(path).catch(() => null);
  if (real !== null && await accessTo(real, await secretFileAccess(config)) === "allowed") {
    const info = await Deno.stat(real).catch(() => null);
    const isReadable = info !== null && info.isFile && info.size <= FILE_BYTES_MAX;
    const text = isReadable ? await Deno.readTextFile(real).catch(() => null) : null;
    if (text !== null) return text;
  }
  throw new UnresolvedError(
    `${path} is not a readable file of at most ${FILE_BYTES_MAX} bytes in ${DIRECTORIES_KEY}`,
  );
}

async function readProperty(path: string, key: string, config: BrokerConfig): Promise<string> {
  const text = await readFile(path, config);
  let value: string | undefined;
  try {
    value = new Map(parseProperties(text)).get(key);
  } catch {
    // The parser's message may quote the file.
    throw new UnresolvedError(`${path} is not a valid properties file`);
  }
  if (value === undefined) throw new UnresolvedError(`${path} has no key ${key}`);
  return value;
}

function readVariable(_path: string, name: string, config: BrokerConfig): string {
  const isAllowed = /^\w+$/.test(name) &&
    config.list(VARIABLES_KEY)
      .some((each) => each.endsWith("*") ? name.startsWith(each.slice(0, -1)) : name === each);
  if (!isAllowed) throw new UnresolvedError(`${name} is not listed in ${VARIABLES_KEY}`);
  const value = Deno.env.get(name);
  if (value === undefined) throw new UnresolvedError(`the node has no variable ${name}`);
  return value;
}

type Provider = (path: string, key: string, config: BrokerConfig) => string | Promise<string>;

const readDirectoryEntry: Provider = (path, name, config) => readFile(join(path, name), config);

/** As in Kafka, a variable of any other provider stays as it is. */
const PROVIDERS: ReadonlyMap<string, Provider> = new Map<string, Provider>([
  ["file", readProperty],
  ["dir", readDirectoryEntry],
  ["directory", readDirectoryEntry],
  ["env", readVariable],
]);

export class Secrets {
  /** The values that were resolved so far. */
  readonly values = new Set<string>();
  /** Replaces every value that was resolved so far. */
  redact = redactor([]);

  constructor(private readonly config: BrokerConfig) {}

  /** Throws `ConfigError` for the first variable that is not allowed or not found. */
  async resolve(config: RawConfig): Promise<RawConfig> {
    const values = new Map<string, string>();
    for (const [key, text] of Object.entries(config)) {
      for (const [reference, name, path = "", variable] of text.matchAll(PROVIDER_REFERENCE)) {
        const provider = PROVIDERS.get(name);
        if (provider === undefined || values.has(reference)) continue;
        try {
          if (values.size === REFERENCES_MAX) {
            throw new UnresolvedError(`a config may have at most ${REFERENCES_MAX} variables`);
          }
          values.set(reference, this.hide(await provider(path, variable, this.config)));
        } catch (error) {
          if (!(error instanceof UnresolvedError)) throw error;
          throw new ConfigError(key, `Failed to resolve ${reference} in ${key}: ${error.message}`);
        }
      }
    }
    const replace = (text: string) =>
      text.replace(PROVIDER_REFERENCE, (reference) => values.get(reference) ?? reference);
    return Object.fromEntries(Object.entries(config).map(([key, text]) => [key, replace(text)]));
  }

  private hide(value: string): string {
    this.values.add(value);
    this.redact = redactor(this.values);
    return value;
  }

  /** Redacts the strings in a plain value: all of them, or only those below the properties in `only`. */
  redactValue<T>(value: T, only?: readonly string[]): T {
    if (this.values.size === 0) return value;
    if (typeof value === "string") return only === undefined ? this.redact(value) as T : value;
    if (Array.isArray(value)) return value.map((each) => this.redactValue(each, only)) as T;
    if (typeof value !== "object" || value?.constructor !== Object) return value;
    const entries = Object.entries(value).map(([name, each]) => {
      return [name, this.redactValue(each, only?.includes(name) ? undefined : only)];
    });
    return Object.fromEntries(entries);
  }
}
