/** Summarizes the registry's subjects. */
import type { z } from "zod";
import { schemaNotFound, subjectNotFound } from "../../../registry/core/errors.ts";
import { resolveAlias } from "../../../registry/core/queries.ts";
import type { RegistryState, StoredSchema } from "../../../registry/core/state.ts";
import {
  DEFAULT_CONTEXT,
  normalizeSubject,
  parseSubject,
} from "../../../registry/core/subjects.ts";
import type { Steps } from "../../../../lib/async/steps.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import {
  type CompatibilityLevel,
  REFERRERS_MAX,
  type SchemaUses,
  type Subject,
  type SubjectDetails,
  type Subjects,
  type SubjectsQuery,
  type SubjectVersion,
} from "../../api/schemas.ts";
import { listPage } from "../list_page.ts";
import { readRegistry, type RegistryCaller } from "./registry_access.ts";

/** The maximum number of subjects that are listed for a schema ID. */
const USES_MAX = 1_000;

export function resolveSubject(state: RegistryState, name: string): string {
  return resolveAlias(state, normalizeSubject(name));
}

export function levelOf(state: RegistryState, subject: string): CompatibilityLevel {
  return state.config(subject).compatibilityLevel!;
}

export function inheritedLevelOf(state: RegistryState, subject: string): CompatibilityLevel {
  return state.inheritedConfig(subject).compatibilityLevel!;
}

/** Returns the topic that the subject belongs to under TopicNameStrategy. */
export function topicOf({ serviceHost, caller }: RegistryCaller, subject: string): string | null {
  const topic = /^(.+)-(?:key|value)$/.exec(parseSubject(subject).name)?.[1];
  if (topic === undefined || !serviceHost.topics.has(topic)) return null;
  return serviceHost.describeFilter(caller, "TOPIC")(topic) ? topic : null;
}

function activeFirst(schemas: readonly StoredSchema[]): SubjectVersion[] {
  return schemas.map(({ subject, version, isDeleted }) => ({ subject, version, isDeleted }))
    .sort((a, b) => Number(a.isDeleted) - Number(b.isDeleted));
}

/** Returns the versions that reference this one, including soft-deleted ones. */
export function referrersOf(
  state: RegistryState,
  subject: string,
  version: number,
): SubjectVersion[] {
  return activeFirst(
    state.referrersOf(subject, version, true)
      .flatMap(({ context, id }) => state.versionsOfId(context, id)),
  );
}

function rowOf(state: RegistryState, subject: string): Subject | null {
  const latest = state.latest(subject) ?? state.sortedVersions(subject).at(-1);
  if (latest === undefined) return null;
  const { type, version, id, isDeleted } = latest;
  return {
    subject,
    type,
    version,
    id,
    compatibility: levelOf(state, subject),
    isCompatibilityInherited: state.storedConfig(subject) === null,
    isDeleted,
  };
}

/** The state may change between steps, so each row is consistent only in itself. */
function* rowsOf(state: RegistryState, withDeleted: boolean): Steps<Subject[]> {
  const rows: Subject[] = [];
  for (const subject of state.subjects()) {
    yield;
    const row = rowOf(state, subject);
    if (row !== null && (withDeleted || !row.isDeleted)) rows.push(row);
  }
  return rows;
}

export async function subjectsPage(
  context: RegistryCaller,
  query: z.infer<typeof SubjectsQuery>,
): Promise<Subjects> {
  const { q = "", sort = "subject", limit = PAGE_LIMIT, after, deleted = false } = query;
  const state = await readRegistry(context, ({ state }) => state);
  const rows = await context.serviceHost.scheduler.run(rowsOf(state, deleted));
  return await listPage(context.serviceHost, rows, {
    q,
    order: query.order ?? (sort === "version" ? "desc" : "asc"),
    limit,
    after,
    textOf: ({ subject }) => subject,
    nameOf: ({ subject }) => subject,
    valueOf: (row) => row[sort],
  });
}

export function subjectDetails(context: RegistryCaller, name: string): Promise<SubjectDetails> {
  return readRegistry(context, ({ state }) => {
    const subject = resolveSubject(state, name);
    const row = rowOf(state, subject);
    if (row === null) throw subjectNotFound(subject);
    return {
      ...row,
      inheritedCompatibility: inheritedLevelOf(state, subject),
      topic: topicOf(context, subject),
      versions: state.sortedVersions(subject).map(({ version, id, isDeleted }) => ({
        version,
        id,
        isDeleted,
        referencedBy: referrersOf(state, subject, version).slice(0, REFERRERS_MAX),
      })),
    };
  });
}

/** Each context has its own IDs, so the versions may be of different schemas. */
export function schemaUses(context: RegistryCaller, id: number): Promise<SchemaUses> {
  return readRegistry(context, ({ state }) => {
    const contexts = [DEFAULT_CONTEXT, ...state.namedContexts];
    const uses = activeFirst(contexts.flatMap((each) => state.versionsOfId(each, id)));
    if (uses.length === 0) throw schemaNotFound(id);
    return { items: uses.slice(0, USES_MAX), total: uses.length };
  });
}
