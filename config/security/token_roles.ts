/** The claims of a token that apply only to HTTP, and the mapping from claim values to roles. */
import { type Role, ROLES } from "../api_keys.ts";

export const PRINCIPAL_CLAIM_KEY = "takhin.http.principal.claim";
export const ROLES_CLAIM_KEY = "takhin.http.roles.claim";
export const ROLES_MAPPING_KEY = "takhin.http.roles.mapping";

/** Only `NAME:` starts another entry, so that a value can be an LDAP DN, which contains commas. */
const SEPARATOR = /[,;]\s*(?=[\w-]+\s*:)/;
const ENTRY = new RegExp(`^(${ROLES.join("|")}):\\s*(.+)$`);
/** An entry without its role, or without a separator, would silently become part of the previous value. */
const SWALLOWED_ENTRY = new RegExp(`\\s(?:${ROLES.join("|")}):`);

function isOneValue(value: string): boolean {
  const parts = value.split(/(?<!\\)[,;]/);
  const isNameOrDn = parts.length === 1 || parts.every((part) => part.includes("="));
  return isNameOrDn && !SWALLOWED_ENTRY.test(value);
}

function isValidEntry(entry: string): boolean {
  const match = ENTRY.exec(entry);
  return match !== null && isOneValue(match[2]);
}

const entriesOf = (mapping: string): string[] => mapping.split(SEPARATOR).map((e) => e.trim());

export function rolesMappingProblem(mapping: string): string | null {
  const invalid = entriesOf(mapping).find((entry) => !isValidEntry(entry));
  if (invalid === undefined) return null;
  return `the entry ${JSON.stringify(invalid)} must be ROLE:VALUE, such as view:staff; ` +
    `the roles are ${ROLES.join(", ")}`;
}

/** Returns the highest role that one of the values maps to, or null if none is mapped. */
export function highestRole(mapping: string, values: readonly unknown[]): Role | null {
  const texts = new Set(values.map((value) => typeof value === "number" ? String(value) : value));
  const matches = entriesOf(mapping).map((entry) => ENTRY.exec(entry))
    .filter((entry) => entry && texts.has(entry[2]));
  return ROLES.findLast((role) => matches.some((entry) => entry![1] === role)) ?? null;
}
