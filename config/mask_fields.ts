/** Parses the field masking rules in `takhin.mask.fields`. */
import { type JsonPath, parsePath, PathError } from "../lib/text/json_path.ts";
import { type Role, ROLES } from "./api_keys.ts";
import { listOf } from "./parse.ts";

/** Plain data, so that it can be sent to a worker. */
export interface Mask {
  /** A topic name, a prefix followed by `*`, or null for all topics. */
  readonly topic: string | null;
  /** A field name that matches at any depth, or a path from the root. */
  readonly field: string | JsonPath;
  /** The topics that inherit the rule through `takhin.mask.sources`. */
  readonly copies?: readonly string[];
}

/**
 * Parses `[TOPIC:]FIELD`, such as `email`, `orders:$.card.number` or `crm-*:phone`. Throws `PathError`, also
 * for a rule that looks like a pattern but would match nothing, because it would leave the field visible.
 */
export function parseMask(text: string): Mask {
  const [, topic = null, rest] = /^(?:([\w.-]*\*?)\s*:)?(.*)$/s.exec(text)!;
  const field = rest.trim();
  if (field === "") throw new PathError(`"${text}" does not specify a field`);
  const isPath = field.startsWith("$");
  if (topic === "" || (topic === null && !isPath && field.includes(":"))) {
    throw new PathError(
      `"${text}" has an invalid topic; use a name (orders:email) or a prefix (crm-*:email)`,
    );
  }
  if (!isPath && /\*|\$[.[]|^\./.test(field)) {
    throw new PathError(
      `"${text}" has an invalid field; use a name without wildcards (email) or a path ($.card.*)`,
    );
  }
  return { topic, field: isPath ? parsePath(field) : field };
}

export function appliesToTopic({ topic: pattern, copies }: Mask, topic: string): boolean {
  if (pattern === null || copies?.includes(topic)) return true;
  return pattern.endsWith("*") ? topic.startsWith(pattern.slice(0, -1)) : pattern === topic;
}

interface MaskConfig {
  text(key: "takhin.mask.exempt.role"): string | null;
  list(key: "takhin.mask.fields"): readonly string[];
}

/** The rules that apply to a caller with this role: none if the role is exempt. */
export function masksForRole(config: MaskConfig, role: Role): readonly Mask[] {
  const exemptFrom = ROLES.indexOf(config.text("takhin.mask.exempt.role") as Role);
  if (exemptFrom >= 0 && ROLES.indexOf(role) >= exemptFrom) return [];
  return config.list("takhin.mask.fields").map(parseMask);
}

/** Returns the problem with a list of rules, or null if it is valid. */
export function maskFieldsProblem(list: string): string | null {
  try {
    listOf(list).forEach(parseMask);
    return null;
  } catch (error) {
    if (error instanceof PathError) return error.message;
    throw error;
  }
}
