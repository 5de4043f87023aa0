/**
 * Maps a Kerberos principal to a user name: `sasl.kerberos.principal.to.local.rules`, like Hadoop's
 * `auth_to_local`.
 */
import { JavaPattern } from "../lib/text/java_pattern.ts";

/**
 * `DEFAULT`, or `RULE:[parts:format](match)s/from/to/g/L`. Everything after the brackets is
 * optional.
 */
const RULE =
  /^(?:(DEFAULT)|RULE:\[(\d+):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?\/?([LU])?)$/;

/** `service/host@REALM`. The host is optional. */
const NAME = /^([^/@]*)(?:\/([^/@]*))?@([^/@]*)$/;

type Rule = (realm: string, parts: readonly string[]) => string | null;

/** Throws `SyntaxError` for an invalid rule. */
function parseRule(text: string, defaultRealm: string | null): Rule {
  const found = RULE.exec(text);
  if (found === null) throw new SyntaxError(`invalid rule "${text}"`);
  const [, isDefault, count, format, match, from, to, globalFlag, caseFlag] = found;
  if (isDefault !== undefined) {
    return (realm, parts) => realm === defaultRealm ? parts[0] : null;
  }
  const outOfRange = format.match(/\$\d*/g)
    ?.find((part) => part === "$" || Number(part.slice(1)) > Number(count));
  if (outOfRange !== undefined) {
    throw new SyntaxError(`"${text}": a name with ${count} components has no ${outOfRange}`);
  }
  const accepted = match === undefined ? null : new JavaPattern(match);
  const replace = from === undefined
    ? null
    : new JavaPattern(from).replacer(to, globalFlag ? "all" : "first");
  return (realm, parts) => {
    if (parts.length !== Number(count)) return null;
    const base = format.replace(/\$(\d+)/g, (_, i) => [realm, ...parts][Number(i)] ?? "");
    if (accepted !== null && !accepted.matches(base)) return null;
    const user = replace?.(base) ?? base;
    return caseFlag === "L" ? user.toLowerCase() : caseFlag === "U" ? user.toUpperCase() : user;
  };
}

/**
 * Returns a function that maps a principal to a user name, or to null if no rule matches. `DEFAULT`
 * applies only to the default realm. Throws `SyntaxError`.
 */
export function kerberosMapper(
  rules: readonly string[],
  defaultRealm: string | null,
): (principal: string) => string | null {
  const parsed = rules.map((rule) => parseRule(rule, defaultRealm));
  return (principal) => {
    const found = NAME.exec(principal);
    if (found === null) return principal.includes("@") ? null : principal;
    const [, service, host, realm] = found;
    const parts = host === undefined ? [service] : [service, host];
    for (const rule of parsed) {
      const user = rule(realm, parts);
      // As in Kafka, the first rule that matches decides, even if its result is not a valid name.
      if (user !== null) return /^[^/@]+$/.test(user) ? user : null;
    }
    return null;
  };
}

/** Whether `actual` is the configured principal. Host names ignore case, and the realm may be omitted. */
export function isSamePrincipal(configured: string, actual: string): boolean {
  const normalize = (name: string) => name.replace(/\/[^@]*/, (host) => host.toLowerCase());
  const name = configured.includes("@") ? actual : actual.replace(/@[^@]*$/, "");
  return normalize(configured) === normalize(name);
}
