/** Reads all schemas and configs of another registry through its REST API. */
import { z } from "zod";
import { chunks } from "../../../lib/collections/chunks.ts";
import { storeFailed } from "../core/errors.ts";
import {
  type Metadata,
  normalizeMetadata,
  normalizeRuleSet,
  type RuleSet,
} from "../core/metadata.ts";
import type { SchemaVersion } from "../core/records.ts";
import { changedConfig, type Config, LEVELS } from "../core/settings.ts";
import {
  ALL_CONTEXTS,
  contextOf,
  GLOBAL_CONTEXT,
  isValidSubject,
  normalizeSubject,
  parseSubject,
  prefixOf,
} from "../core/subjects.ts";
import { SCHEMA_TYPES } from "../schemas/parsed_schema.ts";

const CONCURRENT_SUBJECTS = 8;
const SUBJECTS_MAX = 1_000_000;

/** Returns the parsed body of a GET request, or null if its status is one of `absent`. */
export type GetJson = (path: string, absent: readonly number[]) => Promise<unknown>;

export interface SourceSchema extends SchemaVersion {
  /** Records may refer to the schema by its GUID, which depends on the exact text. */
  readonly hasGuid: boolean;
}

export interface SourceRegistry {
  readonly schemas: readonly SourceSchema[];
  /** By subject or context; null is the default context. */
  readonly configs: ReadonlyMap<string | null, Config>;
}

const NOT_FOUND = [404];
/** A registry without contexts may also reject their names. */
const NO_CONTEXTS = [400, 403, 404, 422];

const subjectList = z.array(z.string().refine((each) => isValidSubject(each)));
const versionList = z.array(z.int32().positive());
const configBody = z.looseObject({ compatibilityLevel: z.enum(LEVELS).nullish() }).nullable();
const schemaBody = z.object({
  subject: z.string(),
  id: z.int32().nonnegative(),
  guid: z.string().nullish(),
  schema: z.string(),
  schemaType: z.enum(SCHEMA_TYPES).nullish(),
  references: z.array(z.object({ name: z.string(), subject: z.string(), version: z.int32() }))
    .nullish(),
  metadata: z.looseObject({}).nullish(),
  ruleSet: z.looseObject({}).nullish(),
});

async function read<T>(
  get: GetJson,
  path: string,
  shape: z.ZodType<T>,
  absent: readonly number[] = [],
): Promise<T> {
  const result = shape.safeParse(await get(path, absent));
  if (result.success) return result.data;
  const [{ path: field, message }] = result.error.issues;
  throw storeFailed(
    `Unexpected response to GET ${path}: ${
      [...field, message].join(": ")
    }. Check the registry's URL.`,
  );
}

/** Some registries limit the size of a page, and others ignore `offset`. */
async function listSubjects(
  get: GetJson,
  query: string,
  absent: readonly number[],
): Promise<Set<string>> {
  const subjects = new Set<string>();
  while (subjects.size <= SUBJECTS_MAX) {
    const { size } = subjects;
    const page = size === 0
      ? await read(get, `/subjects?${query}`, subjectList.nullable(), absent)
      : await read(get, `/subjects?${query}&offset=${size}`, subjectList);
    for (const subject of page ?? []) subjects.add(normalizeSubject(subject));
    if (subjects.size === size) return subjects;
  }
  throw storeFailed(`The source registry has more than ${SUBJECTS_MAX} subjects`);
}

async function readSubject(get: GetJson, subject: string): Promise<SourceSchema[]> {
  const path = `/subjects/${encodeURIComponent(subject)}/versions`;
  // In this order, a version that is registered in between is not mistaken for a deleted one.
  const all = await read(get, `${path}?deleted=true`, versionList);
  const active = new Set(await read(get, path, versionList.nullable(), NOT_FOUND));
  const schemas: SourceSchema[] = [];
  for (const version of all.sort((a, b) => a - b)) {
    const body = await read(get, `${path}/${version}?deleted=true`, schemaBody);
    if (parseSubject(body.subject).name !== parseSubject(subject).name) {
      throw storeFailed(
        `The alias ${body.subject} hides the versions of ${subject}. Remove it in the source during the import.`,
      );
    }
    schemas.push({
      subject,
      version,
      id: body.id,
      type: body.schemaType ?? "AVRO",
      text: body.schema,
      references: body.references ?? [],
      metadata: body.metadata ? normalizeMetadata(body.metadata as Metadata) : null,
      ruleSet: body.ruleSet ? normalizeRuleSet(body.ruleSet as RuleSet) : null,
      isDeleted: !active.has(version),
      hasGuid: typeof body.guid === "string",
    });
  }
  return schemas;
}

/** Throws `RegistryError`, or the error of `get`. */
export async function readSourceRegistry(get: GetJson): Promise<SourceRegistry> {
  const inAllContexts = `deleted=true&subjectPrefix=${encodeURIComponent(ALL_CONTEXTS)}`;
  const subjects = [
    ...(await listSubjects(get, "deleted=true", [])).union(
      await listSubjects(get, inAllContexts, NO_CONTEXTS),
    ),
  ];
  const configs = new Map<string | null, Config>();
  const readConfig = async (scope: string, absent: readonly number[]) => {
    const path = scope === "" ? "/config" : `/config/${encodeURIComponent(scope)}`;
    const body = await read(get, path, configBody, absent);
    if (body !== null) configs.set(scope || null, changedConfig(null, body));
  };
  const schemas: SourceSchema[][] = [];
  for (const chunk of chunks(subjects, CONCURRENT_SUBJECTS)) {
    schemas.push(...await Promise.all(chunk.map((subject) => readSubject(get, subject))));
    await Promise.all(chunk.map((subject) => readConfig(subject, NOT_FOUND)));
  }
  for (const prefix of new Set(["", ...subjects.map((subject) => prefixOf(contextOf(subject)))])) {
    await readConfig(prefix, NOT_FOUND);
  }
  await readConfig(prefixOf(GLOBAL_CONTEXT), NO_CONTEXTS);
  return { schemas: schemas.flat(), configs };
}
