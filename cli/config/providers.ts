/**
 * Config providers (KIP-297), for externalized values such as passwords. `${file:/path:key}` reads
 * a key of a properties file, `${dir:/path:name}` a whole file in a directory, and `${env:NAME}` an
 * environment variable. The prefixes are the names in `config.providers`.
 */
import { ConfigError } from "../../config/parse.ts";
import { replaceReferences } from "../../config/provider_references.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { parseProperties } from "../../lib/text/properties.ts";
import { decodeTextLeniently } from "../../lib/text/text_encoding.ts";

const PREFIX = "config.providers.";

/**
 * Returns the value, or undefined if it does not exist. Propagates errors of
 * `Deno.readFileSync`.
 */
type Provider = (
  path: string,
  key: string,
  context: {
    readonly environment: Readonly<Record<string, string>>;
    readonly read: (path: string) => string;
  },
) => string | undefined;

/** Kafka's providers, by simple class name. */
const PROVIDERS: Readonly<Record<string, Provider>> = {
  FileConfigProvider: (path, key, { read }) => new Map(parseProperties(read(path))).get(key),
  DirectoryConfigProvider: (path, key, { read }) => read(joinPath(path, key)),
  EnvVarConfigProvider: (_, key, { environment }) => environment[key],
};

/** Whether a key configures a provider. `config.providers` itself is an ordinary key. */
export const isProviderKey = (key: string): boolean => key.startsWith(PREFIX);

/**
 * Returns a function that replaces references with their values. Throws `ConfigError` for an
 * unknown provider; the returned function throws it for a missing value.
 */
export function referenceResolver(
  valueOf: (key: string) => string | undefined,
  environment: Readonly<Record<string, string>>,
  onFileRead?: (path: string) => void,
): (key: string, value: string) => string {
  const read = (path: string) => {
    onFileRead?.(path);
    return decodeTextLeniently(Deno.readFileSync(path));
  };
  const names = (valueOf("config.providers") ?? "").split(",").map((name) => name.trim());
  const providers = new Map(
    names.filter((name) => name !== "").map((name): [string, Provider] => {
      const key = `${PREFIX}${name}.class`;
      const provider = PROVIDERS[valueOf(key)?.trim().split(".").at(-1) ?? ""];
      if (provider !== undefined) return [name, provider];
      const supported = Object.keys(PROVIDERS).join(", ");
      throw new ConfigError(key, `${key} must be one of ${supported}`);
    }),
  );
  return (key, value) =>
    replaceReferences(value, ({ text: reference, provider: name, path, key: variable }) => {
      const provider = providers.get(name);
      if (provider === undefined) return reference;
      let found: string | undefined;
      let reason = "value not found";
      try {
        found = provider(path, variable, { environment, read });
      } catch (error) {
        reason = (error as Error).message;
      }
      if (found !== undefined) return found;
      throw new ConfigError(key, `${key}: cannot resolve ${reference}: ${reason}`);
    });
}
