/** Read-only registry queries. */
import { SCHEMA_TYPES } from "../schemas/parsed_schema.ts";
import { hasRuleOfType } from "./metadata.ts";
import type { ContextId, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, parseSubject, prefixOf, qualifySubject } from "./subjects.ts";

export type DeletedFilter = "without" | "with" | "only";

export function matchesDeletedFilter(isDeleted: boolean, filter: DeletedFilter): boolean {
  return filter === "with" || isDeleted === (filter === "only");
}

/**
 * Returns a predicate that matches subjects by prefix. A prefix that starts with `:*:` matches in
 * every context.
 */
function prefixMatcher(prefix: string): (subject: string) => boolean {
  const parsedPrefix = parseSubject(prefix);
  return (subject) => {
    const { context, name } = parseSubject(subject);
    return (parsedPrefix.context === "*" || parsedPrefix.context === context) &&
      name.startsWith(parsedPrefix.name);
  };
}

function subjectsWithPrefix(state: RegistryState, prefix: string): readonly string[] {
  return state.subjects().filter(prefixMatcher(prefix));
}

/** Returns the targets of the aliases that match the prefix. */
function aliasTargetsWithPrefix(state: RegistryState, prefix: string): string[] {
  const matches = prefixMatcher(prefix);
  return [...state.aliases()].filter(([subject]) => matches(subject))
    .map(([subject, alias]) => qualifySubject(subject, alias));
}

/** A subject is deleted if all of its versions are. */
export function listSubjects(
  state: RegistryState,
  prefix: string,
  filter: DeletedFilter,
): string[] {
  return subjectsWithPrefix(state, prefix).filter((subject) =>
    matchesDeletedFilter(
      [...state.versions(subject).values()].every(({ isDeleted }) => isDeleted),
      filter,
    )
  );
}

export interface SchemasQuery {
  readonly prefix: string;
  readonly filter: DeletedFilter;
  readonly latestOnly: boolean;
  /** An empty string disables this filter. */
  readonly ruleType: string;
  /** Also matches subjects by their aliases. */
  readonly byAlias: boolean;
}

export function listSchemas(state: RegistryState, query: SchemasQuery): StoredSchema[] {
  const found = subjectsWithPrefix(state, query.prefix);
  const aliased = query.byAlias ? aliasTargetsWithPrefix(state, query.prefix) : [];
  const subjects = [...new Set([...found, ...aliased])].sort();
  const schemas = subjects.flatMap((subject) => {
    const versions = state.sortedVersions(subject).filter(({ isDeleted }) =>
      matchesDeletedFilter(isDeleted, query.filter)
    );
    return query.latestOnly ? versions.slice(-1) : versions;
  });
  return query.ruleType === ""
    ? schemas
    : schemas.filter(({ ruleSet }) => hasRuleOfType(ruleSet, query.ruleType));
}

/**
 * Yields the subject's name in each named context, because an unqualified subject may refer to any
 * of them.
 */
export function* inOtherContexts(state: RegistryState, subject: string): Generator<string> {
  if (contextOf(subject) !== DEFAULT_CONTEXT) return;
  for (const context of state.namedContexts) yield prefixOf(context) + subject;
}

/** Finds a version, falling back to subjects of the same name in other contexts. */
export function findVersion(
  state: RegistryState,
  subject: string,
  version: number,
  withDeleted: boolean,
): StoredSchema | null {
  for (const each of [subject, ...inOtherContexts(state, subject)]) {
    const schema = state.version(each, version, withDeleted);
    if (schema !== null) return schema;
  }
  return null;
}

/**
 * Finds a schema by ID within a subject. An unqualified subject falls back to the same name in
 * other contexts, and then to any subject of the default context.
 */
export function findById(state: RegistryState, id: number, subject: string): StoredSchema | null {
  const exactMatch = state.byId(id, subject);
  const { context, name } = parseSubject(subject);
  if (exactMatch !== null || name === "" || context !== DEFAULT_CONTEXT) return exactMatch;
  for (const each of inOtherContexts(state, subject)) {
    const schema = state.byId(id, each);
    if (schema !== null) return schema;
  }
  return state.byId(id);
}

/**
 * Whether a schema is in a named context, and another context has a different schema with its ID. Records name
 * only the ID, so any user who may register a subject in a new context can decide which one `findById` returns.
 */
export function isAmbiguous(state: RegistryState, { id, subject, guid }: StoredSchema): boolean {
  return contextOf(subject) !== DEFAULT_CONTEXT &&
    [DEFAULT_CONTEXT, ...state.namedContexts].some((context) =>
      (state.byId(id, prefixOf(context))?.guid ?? guid) !== guid
    );
}

/** Returns the schema's ID in each context that contains this GUID. */
export function idsOfGuid(state: RegistryState, guid: string): ContextId[] {
  return [DEFAULT_CONTEXT, ...state.namedContexts].flatMap((context) =>
    SCHEMA_TYPES.map((type) => state.idOf(context, { type, guid })).filter((id) => id !== null)
      .map((id) => ({ context, id }))
  );
}

export function findByGuid(state: RegistryState, guid: string): StoredSchema | null {
  const [first] = idsOfGuid(state, guid);
  return first === undefined ? null : state.byId(first.id, prefixOf(first.context));
}

/** Returns the newest version whose metadata has all of these properties. */
export function findByProperties(
  state: RegistryState,
  subject: string,
  properties: readonly (readonly [name: string, value: string])[],
  withDeleted: boolean,
): StoredSchema | null {
  return state.sortedVersions(subject).findLast(({ isDeleted, metadata }) =>
    (withDeleted || !isDeleted) && metadata !== null &&
    properties.every(([name, value]) => metadata.properties?.[name] === value)
  ) ?? null;
}

/** Returns the target of an alias, or the subject itself if it is not an alias. */
export function resolveAlias(state: RegistryState, subject: string): string {
  const alias = state.storedConfig(subject)?.alias;
  return alias ? qualifySubject(subject, alias) : subject;
}

/** Maps each subject to its aliases. */
export function aliasesOf(state: RegistryState): Map<string, string[]> {
  const aliases = new Map<string, string[]>();
  for (const [subject, alias] of state.aliases()) {
    const target = qualifySubject(subject, alias);
    aliases.set(target, [...aliases.get(target) ?? [], subject]);
  }
  return aliases;
}
