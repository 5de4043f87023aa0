/**
 * Values that are kept outside of the configuration, such as passwords (KIP-297): `${file:/path:key}` of a
 * properties file, `${dir:/path:name}` for all of a file in a folder, `${env:NAME}` for a variable. The words
 * before the colon are the names in `config.providers`.
 */
import { ConfigError } from "../../config/parse.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { parseProperties } from "../../lib/text/properties.ts";

const PREFIX = "config.providers.";
const REFERENCE = /\$\{([^}:]*):(?:([^}]*?):)?([^}:]*)\}/g;

/** Finds a value, or undefined. Throws what `Deno.readTextFileSync` throws. */
type Provider = (
  path: string,
  key: string,
  environment: Readonly<Record<string, string>>,
) => string | undefined;

/** Kafka's classes, by the last part of their names. */
const PROVIDERS: Readonly<Record<string, Provider>> = {
  FileConfigProvider: (path, key) => new Map(parseProperties(Deno.readTextFileSync(path))).get(key),
  DirectoryConfigProvider: (path, key) => Deno.readTextFileSync(joinPath(path, key)),
  EnvVarConfigProvider: (_, key, environment) => environment[key],
};

/** Whether a key says what a provider is; the list of their names is a key as others are. */
export const isProviderKey = (key: string): boolean => key.startsWith(PREFIX);

/**
 * Makes what puts values in the place of their references. Throws `ConfigError` for a provider that there
 * is not; so does what it returns for a value that there is not.
 */
export function referenceResolver(
  valueOf: (key: string) => string | undefined,
  environment: Readonly<Record<string, string>>,
): (key: string, value: string) => string {
  const names = (valueOf("config.providers") ?? "").split(",").map((name) => name.trim());
  const providers = new Map(
    names.filter((name) => name !== "").map((name): [string, Provider] => {
      const key = `${PREFIX}${name}.class`;
      const provider = PROVIDERS[valueOf(key)?.trim().split(".").at(-1) ?? ""];
      if (provider !== undefined) return [name, provider];
      const known = Object.keys(PROVIDERS).join(", ");
      throw new ConfigError(key, `${key} must be one of ${known}`);
    }),
  );
  return (key, value) =>
    value.replace(
      REFERENCE,
      (reference, name: string, path: string | undefined, wanted: string) => {
        const provider = providers.get(name);
        if (provider === undefined) return reference;
        let found: string | undefined;
        let reason = "there is no such value";
        try {
          found = provider(path ?? "", wanted, environment);
        } catch (error) {
          reason = (error as Error).message;
        }
        if (found !== undefined) return found;
        throw new ConfigError(key, `${key}: cannot find ${reference}: ${reason}`);
      },
    );
}
