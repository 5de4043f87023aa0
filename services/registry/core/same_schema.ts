/**
 * Whether a schema is the same as a stored one though their texts differ: it may have spelled out what the
 * other refers to, and only one of them may tell its version in the metadata.
 */
import type { Reference } from "./guid.ts";
import { type Metadata, toldVersion, withoutVersion } from "./metadata.ts";
import type { CanonicalSchema, SchemaParser } from "./parsing.ts";
import type { StoredSchema } from "./state.ts";

const isEqual = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

export function isSameSchema(
  schema: CanonicalSchema,
  stored: StoredSchema,
  parser: SchemaParser,
): boolean {
  if (schema.type !== stored.type || !isEqual(schema.ruleSet, stored.ruleSet)) return false;
  if (!isSameMetadata(schema.metadata, stored)) return false;
  const spelledOut = schema.references.length === 0 && stored.references.length > 0;
  if (!spelledOut && !haveSameReferences(schema.references, stored.references)) return false;
  if (schema.text === stored.text) return true;
  // Attributes may stand in another order, which leaves the length as it is. So few are parsed.
  if (!spelledOut && schema.text.length !== stored.text.length) return false;
  const other = parser.stored(stored);
  const resolved = schema.parsed.resolved?.();
  return resolved !== undefined && resolved === other.resolved?.();
}

/** The newest version that has the schema in a text of earlier releases; broken texts only if `includesBroken`. */
export function findByEarlierText(
  schema: CanonicalSchema,
  versions: readonly StoredSchema[],
  includesBroken: boolean,
  parser: SchemaParser,
): StoredSchema | undefined {
  if (versions.length === 0) return undefined;
  const texts = schema.earlierTexts()
    .filter(({ isEquivalent }) => isEquivalent || includesBroken)
    .map(({ text }) => text);
  return versions.findLast((stored) => {
    return texts.includes(stored.text) &&
      isSameSchema({ ...schema, text: stored.text }, stored, parser);
  });
}

function haveSameReferences(a: readonly Reference[], b: readonly Reference[]): boolean {
  return a.length === b.length &&
    a.every((each, i) =>
      each.name === b[i].name && each.subject === b[i].subject && each.version === b[i].version
    );
}

function isSameMetadata(metadata: Metadata | null, stored: StoredSchema): boolean {
  const [told, storedTold] = [toldVersion(metadata), toldVersion(stored.metadata)];
  if ((told === null) === (storedTold === null)) return isEqual(metadata, stored.metadata);
  if (told !== null && told !== stored.version) return false;
  return isEqual(withoutVersion(metadata), withoutVersion(stored.metadata));
}
