/**
 * Maps the distinguished name of a client certificate to a user name: `ssl.principal.mapping.rules`
 * (KIP-371).
 */
import { JavaPattern } from "../lib/text/java_pattern.ts";

/**
 * `DEFAULT`, or `RULE:pattern/replacement/` with an optional `L` or `U`. Slashes within a part are
 * escaped.
 */
const RULE =
  /\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)|(?=,|$))\s*(?:,\s*|$)/y;

/** Returns null if the rule does not match. */
type Rule = (name: string) => string | null;

/** Returns the user name for a distinguished name, or null if no rule matches. */
export type NameMapper = (distinguishedName: string) => string | null;

function createRule(source: string, replacement: string, caseFlag: string): Rule {
  const pattern = new JavaPattern(source);
  // As in Kafka, a reference to a missing group is literal text if the pattern has groups.
  const escaped = replacement.replace(
    /\\.|\$(\d)/gs,
    (token, digit) =>
      pattern.groupCount > 0 && Number(digit) > pattern.groupCount ? `\\${token}` : token,
  );
  const replace = pattern.replacer(escaped, "all");
  return (name) => {
    if (!pattern.matches(name)) return null;
    const user = replace(name);
    return caseFlag === "L" ? user.toLowerCase() : caseFlag === "U" ? user.toUpperCase() : user;
  };
}

/** Parses the rules. The first matching rule applies. Throws `SyntaxError` for an invalid rule. */
export function nameMapper(text: string): NameMapper {
  const rules: Rule[] = [];
  const trimmed = text.trim();
  RULE.lastIndex = 0;
  while (RULE.lastIndex < trimmed.length) {
    const at = RULE.lastIndex;
    const found = RULE.exec(trimmed);
    if (found === null) throw new SyntaxError(`invalid rule "${trimmed.slice(at)}"`);
    const [, isDefault, pattern, replacement, caseFlag] = found;
    if (isDefault !== undefined) rules.push((name) => name);
    else if (pattern !== undefined) rules.push(createRule(pattern, replacement, caseFlag));
  }
  return (name) => {
    for (const rule of rules) {
      const user = rule(name);
      if (user !== null) return user;
    }
    return null;
  };
}
