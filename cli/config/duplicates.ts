/** Keys that occur twice in one file. As in Kafka the last value applies, which can drop a restriction. */
import { LISTENER_PREFIX } from "../../config/listener_keys.ts";
import { ConfigError, listOf } from "../../config/parse.ts";
import { mentionsSecureProtocol } from "../../config/security/keys.ts";
import type { ConfigFile } from "./file.ts";

type DowngradeCheck = (earlier: string, later: string) => boolean;

/** `values` go from the weakest to the strictest. */
const ranked = (...values: string[]): DowngradeCheck => (earlier, later) =>
  values.indexOf(later.toLowerCase()) < values.indexOf(earlier.toLowerCase());

const cleared: DowngradeCheck = (_, later) => later === "";

const dropsEntries: DowngradeCheck = (earlier, later) => {
  const remaining = later.split(/\s*,\s*/);
  return earlier !== "" && earlier.split(/\s*,\s*/).some((entry) => !remaining.includes(entry));
};

const dropsProtection: DowngradeCheck = (earlier, later) =>
  [/SSL$/i, /^SASL/i].some((part) => part.test(earlier) && !part.test(later));

/** Other listener names do not reveal their protocol. */
const becomesPlaintext: DowngradeCheck = (earlier, later) =>
  mentionsSecureProtocol(earlier) && !mentionsSecureProtocol(later) &&
  /(?:^|[\s,])PLAINTEXT:/i.test(later);

const parseProtocolMap = (map: string): Map<string, string> =>
  new Map(
    listOf(map).map((entry) => {
      const [listener, protocol = ""] = entry.toUpperCase().split(/\s*:\s*/);
      return [listener, protocol];
    }),
  );

const weakensListener: DowngradeCheck = (earlier, later) => {
  const before = parseProtocolMap(earlier);
  return [...parseProtocolMap(later)]
    .some(([listener, protocol]) => dropsProtection(before.get(listener) ?? "", protocol));
};

/** By key, with or without a listener prefix. */
const RESTRICTIONS: Readonly<Record<string, DowngradeCheck>> = {
  "allow.everyone.if.no.acl.found": ranked("true", "false"),
  "authorizer.class.name": cleared,
  "listener.security.protocol.map": weakensListener,
  "listeners": becomesPlaintext,
  "sasl.oauthbearer.expected.audience": cleared,
  "sasl.oauthbearer.expected.issuer": cleared,
  "sasl.oauthbearer.jwks.endpoint.url": cleared,
  "security.inter.broker.protocol": dropsProtection,
  "security.protocol": dropsProtection,
  "ssl.client.auth": ranked("none", "requested", "required"),
  "ssl.endpoint.identification.algorithm": cleared,
  "takhin.audit.log": cleared,
  "takhin.audit.topic": cleared,
  "takhin.http.auth": ranked("none", "remote", "required"),
  "takhin.mask.fields": dropsEntries,
};

/** Throws `ConfigError` if a later line weakens a security setting, and warns about other conflicts. */
export function checkDuplicates(
  { path, entries }: ConfigFile,
  warn: (message: string) => void,
): void {
  const applied = new Map(entries.map((entry) => [entry.key, entry]));
  for (const earlier of entries) {
    const { key, line, value } = applied.get(earlier.key)!;
    if (earlier.value.trim() === value.trim()) continue;
    const conflict = `${path}:${line}: ${key} overrides a different value in line ${earlier.line}`;
    const [, weakens] = Object.entries(RESTRICTIONS).find(([name]) =>
      key === name || (key.startsWith(LISTENER_PREFIX) && key.endsWith(`.${name}`))
    ) ?? [];
    if (weakens?.(earlier.value.trim(), value.trim())) {
      throw new ConfigError(key, `${conflict}, which is more secure; keep only one of the lines`);
    }
    warn(conflict);
  }
}
