/**
 * Finds the schemas of this registry with which an imported key or value may be written (ADR 21). A
 * schema ID has a meaning only in the registry that assigned it, so the ID in an export is only a hint.
 */
import { LRUCache } from "lru-cache";
import type { SchemaContent } from "../../client/record_files/types.ts";
import type { MarkedPayload, SchemaMark } from "../../client/schema_registry/wire_format.ts";
import { bytesEqual } from "../../lib/bytes.ts";
import { parseExactJson } from "../../lib/text/exact_json.ts";
import { findByGuid, findById } from "./core/queries.ts";
import type { StoredSchema } from "./core/state.ts";
import { parseSubject } from "./core/subjects.ts";
import type { Registry, RegistryView } from "./registry.ts";
import { schemaFingerprint } from "./schemas/fingerprint.ts";
import { SchemaDataError } from "./schemas/parsed_schema.ts";
import { readData, renderData } from "./schemas/payload.ts";
import { type RegisteredSchema, type Serdes, subjectOfTopic } from "./serdes.ts";

const CACHED_MAX = 1_000;

/** Data is tried against at most this many versions of a subject, because each has to be parsed. */
const VERSIONS_TRIED_MAX = 100;

const TOPIC_SUBJECT = /-(?:key|value)$/;

/** What a file states about the schema of a key or value. */
interface SchemaClaim {
  readonly content: SchemaContent;
  readonly targetSubject: string;
  /** Undefined if the file names neither a subject nor a topic. */
  readonly sourceSubject: string | undefined;
  /** Set if a header identifies the schema by its GUID. */
  readonly guid: string | undefined;
}

interface Selection {
  /** In the order of preference. */
  readonly schemas: readonly StoredSchema[];
  /** Whether the only schema has the fingerprint in the file. */
  readonly isIdentical?: boolean;
  /** Whether the first schema has the file's ID, and is in its subject or was chosen by the user. */
  readonly isExpected?: boolean;
}

/** The schemas that data is tried against. Each is parsed on first use. */
export class Candidates {
  private readonly loaded = new Map<StoredSchema, RegisteredSchema | null>();
  /** The schema that matched last. Trying it first gives equal keys the same ID, and saves time. */
  private current: RegisteredSchema | null = null;

  constructor(private readonly serdes: Serdes, private readonly selection: Selection) {}

  get isIdentical(): boolean {
    return this.selection.isIdentical ?? false;
  }

  /** Whether the file's schema seems to be among them, so that a mismatch is the record's fault. */
  get isExpected(): boolean {
    return this.isIdentical || (this.selection.isExpected ?? false) || this.current !== null;
  }

  /** Returns null if no schema matches. */
  find(
    matches: (schema: RegisteredSchema) => boolean,
  ): RegisteredSchema | Promise<RegisteredSchema | null> {
    return this.current !== null && matches(this.current) ? this.current : this.search(matches);
  }

  private async search(matches: (schema: RegisteredSchema) => boolean) {
    for (const stored of this.selection.schemas) {
      if (!this.loaded.has(stored)) {
        this.loaded.set(stored, await this.serdes.schemaById(stored.id, stored.subject));
      }
      const schema = this.loaded.get(stored)!;
      if (schema !== null && matches(schema)) return this.current = schema;
    }
    return null;
  }
}

function versionsToTry({ state }: RegistryView, subject: string): StoredSchema[] {
  const versions = state.sortedVersions(subject).filter(({ isDeleted }) => !isDeleted);
  return versions.slice(-VERSIONS_TRIED_MAX).reverse();
}

function selectSchemas(view: RegistryView, claim: SchemaClaim): Selection {
  const { state, parser } = view;
  const { content, targetSubject, sourceSubject, guid } = claim;
  const { schemaId, schemaType, fingerprint, isEdited } = content;
  if (sourceSubject === undefined && fingerprint === undefined) {
    // The file is not an export, so its author has chosen an ID of this registry.
    const chosen = findById(state, schemaId, targetSubject);
    return { schemas: chosen === null ? [] : [chosen], isExpected: true };
  }
  const subjects = [...new Set([targetSubject, sourceSubject ?? targetSubject])];
  const withSameId = [
    guid === undefined ? null : findByGuid(state, guid),
    ...subjects.map((subject) => findById(state, schemaId, subject)),
  ].filter((schema) => schema !== null);
  if (fingerprint !== undefined) {
    const identical = [...withSameId, ...subjects.flatMap((each) => state.sortedVersions(each))]
      .find((each) =>
        schemaFingerprint(schemaId, each.type, parser.sourceOf(each)) === fingerprint
      );
    if (identical !== undefined) return { schemas: [identical], isIdentical: true };
  }
  // The edit may be to the ID, which the user has then chosen.
  const names = subjects.map((subject) => parseSubject(subject).name);
  const expected = withSameId.filter(({ subject }) =>
    isEdited || names.includes(parseSubject(subject).name)
  );
  const others = [
    ...subjects.flatMap((subject) => versionsToTry(view, subject)),
    // An unrelated JSON Schema accepts most data, so a match would prove nothing.
    ...withSameId.filter(({ type }) => type !== "JSON"),
  ].filter(({ type }) => type === (schemaType ?? type));
  return { schemas: [...new Set([...expected, ...others])], isExpected: expected.length > 0 };
}

/** `consume --json` changes the order of the members whose names are integers. */
function isSameJson(a: string, b: string): boolean {
  return a === b || JSON.stringify(parseExactJson(a)) === JSON.stringify(parseExactJson(b));
}

/** Whether the schema decodes the data to the JSON that the exporting registry did. */
export function readsAsExported(
  { parsed }: RegisteredSchema,
  data: Uint8Array,
  { json, message }: SchemaContent,
): boolean {
  const rendered = renderData(parsed, data, { logicalTypes: true });
  if (rendered === null || rendered.message !== (message ?? rendered.message)) return false;
  try {
    // Every JSON Schema decodes JSON in the same way, so only validation tells them apart.
    if (parsed.type === "JSON") parsed.fromJson(json);
    return isSameJson(rendered.json, json);
  } catch (error) {
    if (error instanceof SchemaDataError || error instanceof SyntaxError) return false;
    throw error;
  }
}

/** Decoding alone proves little, because Protobuf skips unknown fields. */
function isExactEncoding({ parsed }: RegisteredSchema, data: Uint8Array): boolean {
  const rendered = renderData(parsed, data);
  if (rendered === null) return false;
  try {
    return bytesEqual(parsed.fromJson(rendered.json, { message: rendered.message }), data);
  } catch (error) {
    if (error instanceof SchemaDataError) return false;
    throw error;
  }
}

/** Serves one import. Its methods throw `RegistryError` if the registry cannot be read. */
export class SchemaMatcher {
  private readonly cache = new LRUCache<string, Candidates>({ max: CACHED_MAX });
  private isCaughtUp = false;

  constructor(
    private readonly registry: Registry,
    private readonly serdes: Serdes,
    private readonly topic: string,
  ) {}

  subjectOf(isKey: boolean): string {
    return subjectOfTopic(this.topic, isKey);
  }

  /** Returns the schemas that may be the one in the file. `topic` is where the record was exported. */
  candidates(
    content: SchemaContent,
    { isKey, topic }: { readonly isKey: boolean; readonly topic: string | undefined },
    mark: SchemaMark | undefined,
  ): Candidates | Promise<Candidates> {
    const { schemaId, schemaType, fingerprint, isEdited } = content;
    const guid = mark !== undefined && "guid" in mark ? mark.guid : undefined;
    const sourceSubject = content.subject ?? (topic && subjectOfTopic(topic, isKey));
    const key =
      `${isKey} ${schemaId} ${schemaType} ${fingerprint} ${isEdited} ${guid} ${sourceSubject}`;
    return this.cache.get(key) ??
      this.load(key, { content, targetSubject: this.subjectOf(isKey), sourceSubject, guid });
  }

  private async load(key: string, claim: SchemaClaim): Promise<Candidates> {
    const selection = await this.read((view) => selectSchemas(view, claim));
    const candidates = new Candidates(this.serdes, selection);
    this.cache.set(key, candidates);
    return candidates;
  }

  /** Whether the topic's subject decodes the data, but the schema of its ID does not, or differently. */
  async wouldBeMisread({ mark, data }: MarkedPayload, isKey: boolean): Promise<boolean> {
    const subject = this.subjectOf(isKey);
    const isMarked = ({ id, guid }: StoredSchema) =>
      "id" in mark ? id === mark.id : guid === mark.guid;
    const schemas = await this.read((view) =>
      view.state.sortedVersions(subject).some(isMarked) ? [] : versionsToTry(view, subject)
    );
    if (schemas.length === 0) return false;
    const marked = await this.serdes.schemaOf(mark, this.topic, isKey);
    const asMarked = marked && readData(marked.parsed, data);
    let isDecoded = false;
    const agreeing = await new Candidates(this.serdes, { schemas }).find(({ parsed }) => {
      const json = readData(parsed, data);
      isDecoded ||= json !== null;
      return json !== null && json === asMarked;
    });
    return isDecoded && agreeing === null;
  }

  /**
   * Returns the schema of the ID if the data is exactly its encoding, but only another topic uses it.
   * A subject that is not named after a topic may serve any topic.
   */
  async schemaOfOtherTopic(
    { mark, data }: MarkedPayload,
    isKey: boolean,
    sourceTopic: string,
  ): Promise<RegisteredSchema | null> {
    // A GUID means the same schema in every registry.
    if (!("id" in mark)) return null;
    const isExpected = await this.read(({ state }) =>
      state.sortedVersions(this.subjectOf(isKey)).length > 0 ||
      state.sortedVersions(subjectOfTopic(sourceTopic, isKey)).some(({ id }) => id === mark.id)
    );
    const schema = isExpected ? null : await this.serdes.schemaOf(mark, this.topic, isKey);
    if (schema === null || !TOPIC_SUBJECT.test(schema.subject)) return null;
    return isExactEncoding(schema, data) ? schema : null;
  }

  /** Another node may have registered a schema just before the import, so the first read catches up. */
  private async read<T>(query: (view: RegistryView) => T): Promise<T> {
    const view = this.isCaughtUp ? this.registry.currentView : null;
    const result = view === null ? await this.registry.readLatest(query) : query(view);
    this.isCaughtUp = true;
    return result;
  }
}
