/**
 * Resolves the config provider variables (KIP-297) of a connector config, and removes the resolved values from
 * text that leaves the node. Only the files and variables that the node's config lists are available.
 */
import { join } from "node:path";
import { unescape } from "node:querystring";
import type { BrokerConfig } from "../../config/broker_config.ts";
import {
  type ProviderReference,
  providerReferences,
  replaceReferences,
} from "../../config/provider_references.ts";
import type { RawConfig } from "../../connect/config/config_def.ts";
import { accessTo } from "../../connect/config/file_access.ts";
import { matchesName } from "../../connect/config/mask_exemption.ts";
import { redactor } from "../../connect/config/redactor.ts";
import { ConfigError } from "../../connect/data/errors.ts";
import { parseProperties } from "../../lib/text/properties.ts";
import { isNodeSecret, isNodeVariable } from "./node_variables.ts";
import { secretFileAccess } from "./protected_paths.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

const SECRET_KEY =
  /(?:password|passphrase|secret|token|authorization|user\.info|(?:access|api|secret|private|ssl|keystore)[._]?key)$/i;
const URL_SECRET =
  /\/\/[^/:@]*:([^/@]+)@|[?&;]\w{0,16}(?:password|token|secret|key|sig)=([^&;]+)/gi;

/** Each secret adds a pass over every message. */
const SECRETS_MAX = 100;
/** Hiding a header value such as `true` would only garble messages. */
const HEADER_LENGTH_MIN = 8;

const FILE_BYTES_MAX = 1024 * 1024;
const REFERENCES_MAX = 100;
/** The total length of the values that replace the variables of one config, including repetitions. */
const RESOLVED_LENGTH_MAX = 1024 * 1024;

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
    const text = isReadable
      ? await Deno.readFile(real).then(decodeTextLeniently).catch(() => null)
      : null;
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
  const listed = config.list(VARIABLES_KEY);
  const isAllowed = /^\w+$/.test(name) && listed.some((pattern) => matchesName(pattern, name));
  if (!isAllowed) throw new UnresolvedError(`${name} is not listed in ${VARIABLES_KEY}`);
  const value = Deno.env.get(name);
  if (value === undefined) throw new UnresolvedError(`the node has no variable ${name}`);
  if (!listed.includes(name) && (isNodeVariable(config, name) || isNodeSecret(config, value))) {
    throw new UnresolvedError(
      `${name} may be one of the node's own credentials, so a prefix in ${VARIABLES_KEY} does ` +
        "not cover it; use another variable, or list its full name",
    );
  }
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

/** The variables of one config. Validation resolves each key separately, and the limits apply to all together. */
export class Resolution {
  readonly values = new Map<string, string>();
  /** Includes the lookups that failed. */
  private lookups = 0;
  private length = 0;

  /** Throws `UnresolvedError`. */
  async add(
    { text, provider, path, key }: ProviderReference,
    config: BrokerConfig,
  ): Promise<string> {
    if (!this.values.has(text) && ++this.lookups > REFERENCES_MAX) {
      throw new UnresolvedError(`a config may have at most ${REFERENCES_MAX} variables`);
    }
    const value = this.values.get(text) ?? await PROVIDERS.get(provider)!(path, key, config);
    if ((this.length += value.length) > RESOLVED_LENGTH_MAX) {
      throw new UnresolvedError(
        `the variables of a config may resolve to at most ${RESOLVED_LENGTH_MAX} characters in total`,
      );
    }
    this.values.set(text, value);
    return value;
  }
}

export class Secrets {
  /** The values that were resolved so far, and the literal credentials of their configs. */
  readonly values = new Set<string>();
  private redactor: ((text: string) => string) | null = null;

  constructor(private readonly config: BrokerConfig) {}

  /** Replaces each of `values`. */
  readonly redact = (text: string): string => (this.redactor ??= redactor(this.values))(text);

  /** Throws `ConfigError` for the first variable that is not allowed, is not found or exceeds a limit. */
  async resolve(config: RawConfig, resolution = new Resolution()): Promise<RawConfig> {
    for (const [key, text] of Object.entries(config)) {
      for (const reference of providerReferences(text)) {
        if (!PROVIDERS.has(reference.provider)) continue;
        try {
          this.hide(await resolution.add(reference, this.config));
        } catch (error) {
          if (!(error instanceof UnresolvedError)) throw error;
          const message = `Failed to resolve ${reference.text} in ${key}: ${error.message}`;
          throw new ConfigError(key, message);
        }
      }
    }
    const replace = (value: string) =>
      replaceReferences(value, ({ text }) => resolution.values.get(text) ?? text);
    return Object.fromEntries(Object.entries(config).map(([key, text]) => [key, replace(text)]));
  }

  hideLiterals(resolved: RawConfig): void {
    for (const value of literalSecrets(resolved)) this.hide(value);
  }

  private hide(value: string): void {
    if (!this.values.has(value)) this.redactor = null;
    this.values.add(value);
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

/** A server may quote the credential without its scheme or username. */
function withLastField(value: string): string[] {
  return [value, value.slice(Math.max(value.lastIndexOf(" "), value.indexOf(":")) + 1)];
}

function secretsOf(key: string, value: string): string[] {
  if (/(?:authorization|user\.info)$/i.test(key)) return withLastField(value);
  if (SECRET_KEY.test(key)) return [value];
  if (key.includes("request.header.") || key === "http.headers.additional" || key === "headers") {
    return value.split(/[,|]/, SECRETS_MAX).map((header) => withLastField(header.trim())[1])
      .filter(({ length }) => length >= HEADER_LENGTH_MIN);
  }
  if (!/ur[il]$/i.test(key)) return [];
  return [...value.matchAll(URL_SECRET).take(SECRETS_MAX)].map((match) => match[1] ?? match[2])
    .flatMap((encoded) => [encoded, unescape(encoded)]);
}

/** Finds the credentials that a config contains literally, because a server may echo them in an error. */
function literalSecrets(config: RawConfig): string[] {
  const all = Object.entries(config).values().flatMap(([key, text]) => secretsOf(key, text.trim()));
  return [...all.take(SECRETS_MAX)];
}
