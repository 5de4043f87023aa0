/** What is asked of the registry without changing it. */
import { SCHEMA_TYPES } from "../schemas/parsed_schema.ts";
import { hasRuleOfType } from "./metadata.ts";
import type { ContextId, RegistryState, StoredSchema } from "./state.ts";
import { besides, contextOf, DEFAULT_CONTEXT, parseSubject, prefixOf } from "./subjects.ts";

export type DeletedFilter = "without" | "with" | "only";

export function passes(isDeleted: boolean, filter: DeletedFilter): boolean {
  return filter === "with" || isDeleted === (filter === "only");
}

/** Whether names begin so, in one context or, after `:*:`, in any. */
function beginning(prefix: string): (subject: string) => boolean {
  const wanted = parseSubject(prefix);
  return (subject) => {
    const { context, name } = parseSubject(subject);
    return (wanted.context === "*" || wanted.context === context) && name.startsWith(wanted.name);
  };
}

function subjectsWith(state: RegistryState, prefix: string): readonly string[] {
  return state.subjects().filter(beginning(prefix));
}

/** What subjects stand for whose names begin so. */
function aliasedWith(state: RegistryState, prefix: string): string[] {
  const begins = beginning(prefix);
  return [...state.aliases()].filter(([subject]) => begins(subject))
    .map(([subject, alias]) => besides(subject, alias));
}

/** A subject is deleted where all its versions are. */
export function listSubjects(
  state: RegistryState,
  prefix: string,
  filter: DeletedFilter,
): string[] {
  return subjectsWith(state, prefix).filter((subject) =>
    passes([...state.versions(subject).values()].every(({ isDeleted }) => isDeleted), filter)
  );
}

export interface SchemasQuery {
  readonly prefix: string;
  readonly filter: DeletedFilter;
  readonly latestOnly: boolean;
  /** Empty for all. */
  readonly ruleType: string;
  /** Also finds subjects by the names that stand for them. */
  readonly byAlias: boolean;
}

export function listSchemas(state: RegistryState, query: SchemasQuery): StoredSchema[] {
  const found = subjectsWith(state, query.prefix);
  const aliased = query.byAlias ? aliasedWith(state, query.prefix) : [];
  const subjects = [...new Set([...found, ...aliased])].sort();
  const schemas = subjects.flatMap((subject) => {
    const versions = state.listed(subject).filter(({ isDeleted }) =>
      passes(isDeleted, query.filter)
    );
    return query.latestOnly ? versions.slice(-1) : versions;
  });
  return query.ruleType === ""
    ? schemas
    : schemas.filter(({ ruleSet }) => hasRuleOfType(ruleSet, query.ruleType));
}

/** The same name in other contexts: a subject without one may be meant in any of them. */
export function* elsewhere(state: RegistryState, subject: string): Generator<string> {
  if (contextOf(subject) !== DEFAULT_CONTEXT) return;
  for (const context of state.namedContexts) yield prefixOf(context) + subject;
}

/** A version, if need be of a subject of that name in another context. */
export function findVersion(
  state: RegistryState,
  subject: string,
  version: number,
  withDeleted: boolean,
): StoredSchema | null {
  for (const each of [subject, ...elsewhere(state, subject)]) {
    const schema = state.version(each, version, withDeleted);
    if (schema !== null) return schema;
  }
  return null;
}

/**
 * The schema with an id, as a version of a subject. One without a context may be meant in any, or else does not
 * matter.
 */
export function findById(state: RegistryState, id: number, subject: string): StoredSchema | null {
  const own = state.byId(id, subject);
  const { context, name } = parseSubject(subject);
  if (own !== null || name === "" || context !== DEFAULT_CONTEXT) return own;
  for (const each of elsewhere(state, subject)) {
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

/** In which contexts a GUID has which id. */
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

/** The newest version whose metadata has all of these properties. */
export function findByProperties(
  state: RegistryState,
  subject: string,
  properties: readonly (readonly [name: string, value: string])[],
  withDeleted: boolean,
): StoredSchema | null {
  return state.listed(subject).findLast(({ isDeleted, metadata }) =>
    (withDeleted || !isDeleted) && metadata !== null &&
    properties.every(([name, value]) => metadata.properties?.[name] === value)
  ) ?? null;
}

/** The subject that stands behind an alias. */
export function withoutAlias(state: RegistryState, subject: string): string {
  const alias = state.storedConfig(subject)?.alias;
  return alias ? besides(subject, alias) : subject;
}

/** Names that stand for each subject. */
export function aliasesOf(state: RegistryState): Map<string, string[]> {
  const aliases = new Map<string, string[]>();
  for (const [subject, alias] of state.aliases()) {
    const named = besides(subject, alias);
    aliases.set(named, [...aliases.get(named) ?? [], subject]);
  }
  return aliases;
}
