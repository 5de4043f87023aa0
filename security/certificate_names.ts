/**
 * Maps the distinguished name of a client certificate to a user name: `ssl.principal.mapping.rules`
 * (KIP-371).
 */
import { javaPattern, javaReplace, requireGroups } from "./java_pattern.ts";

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
  requireGroups(replacement);
  const pattern = javaPattern(source);
  const anchored = new RegExp(`^(?:${pattern.source})$`, pattern.flags);
  const globalPattern = new RegExp(pattern.source, `${pattern.flags}g`);
  return (name) => {
    if (!anchored.test(name)) return null;
    const user = javaReplace(name, globalPattern, replacement);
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
