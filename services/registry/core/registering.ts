/** Registers and looks up schemas, without I/O: `(request, state) -> records and response`. */
import {
  InvalidSchemaError,
  type ParsedSchema,
  type TaggedEntity,
} from "../schemas/parsed_schema.ts";
import { storedBytesMin } from "../schemas/stored_size.ts";
import { type Conflicts, conflictsWith, incompatibilitiesWith } from "./compatibility.ts";
import {
  incompatible,
  invalidSchema,
  notPermitted,
  schemaTooLarge,
  subjectNotFound,
  versionNotFound,
} from "./errors.ts";
import type { Reference } from "./guid.ts";
import { withHighestIds } from "./highest_ids.ts";
import {
  declaresVersion,
  mergeMetadata,
  mergeRuleSets,
  type Metadata,
  type RuleSet,
  withoutRules,
  withVersion,
} from "./metadata.ts";
import type { Candidate, CanonicalOptions, CanonicalSchema, SchemaParser } from "./parsing.ts";
import { type Change, RECORD_BYTES_MAX, type SchemaVersion } from "./records.ts";
import { changesSchemas, type Config, isImporting } from "./settings.ts";
import { findByEarlierText, findSameSchema, isIdentical } from "./same_schema.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, prefixOf } from "./subjects.ts";

/** The size of a shorter schema is only checked when its record is written. */
const SIZE_CHECK_CHARACTERS_MIN = RECORD_BYTES_MAX / 2;

/** The changes to write, and the response to return once they are written. */
export interface RegistryResult<T> {
  readonly changes: readonly Change[];
  readonly response: T;
  /** Set if the schemas keep the IDs of another registry, whatever the mode. */
  readonly isImport?: boolean;
}

/** A schema as submitted by a client. */
export interface SchemaRequest {
  /** Empty if the request registers the latest version again with different metadata. */
  readonly text: string;
  readonly type: string;
  readonly references: readonly Reference[];
  readonly metadata: Metadata | null;
  readonly ruleSet: RuleSet | null;
  /** Set only for imports. */
  readonly id?: number;
  /**
   * The requested version number. -1 means the next version, which is then recorded in the
   * metadata.
   */
  readonly version?: number;
  readonly tagsToAdd?: readonly TaggedEntity[];
  readonly tagsToRemove?: readonly TaggedEntity[];
  readonly propagatesTags?: boolean;
}

/** If the request matches a schema exactly, the response omits its timestamp and deleted flag. */
export type FoundSchema = RegisteredSchema & Partial<StoredSchema>;

function withoutStorageFields(schema: StoredSchema): FoundSchema {
  const { timestampMs: _, isDeleted: _isDeleted, ...registered } = schema;
  return registered;
}

export interface RegisterOptions {
  readonly normalize: boolean;
  /** Skips the compatibility check. */
  readonly force?: boolean;
}

interface FindOptions {
  readonly normalize: boolean;
  readonly withDeleted?: boolean;
  readonly latestOnly?: boolean;
  /** Also match a version that an earlier release stored incorrectly. */
  readonly includesBroken?: boolean;
}

export class Registration {
  constructor(private readonly state: RegistryState, private readonly parser: SchemaParser) {}

  /** Throws `RegistryError`. */
  register(
    subject: string,
    request: SchemaRequest,
    options: RegisterOptions,
  ): RegistryResult<RegisteredSchema> {
    if (this.isTooLarge(subject, request)) {
      this.requireMode(subject, request);
      throw schemaTooLarge();
    }
    const registeredMatch = this.registeredMatch(subject, request, options.normalize);
    if (registeredMatch !== null) return { changes: [], response: registeredMatch };
    this.requireMode(subject, request);
    const tagged = this.withTags(subject, request);
    return this.write(subject, tagged, options);
  }

  /** Whether it is certain, without parsing the schema, that it is new and too large to store. */
  private isTooLarge(subject: string, request: SchemaRequest): boolean {
    const { type, text, references, tagsToRemove = [] } = request;
    if (text.length < SIZE_CHECK_CHARACTERS_MIN || tagsToRemove.length > 0) return false;
    const source = this.parser.sourceOf({ subject, text, references });
    if (storedBytesMin(type, source) <= RECORD_BYTES_MAX) return false;
    // The schema may inline the references of a version, or match one that another registry stored.
    return !this.state.sortedVersions(subject).some((stored) =>
      (type === "AVRO" && references.length === 0 && stored.references.length > 0) ||
      JSON.stringify(stored.text).length > RECORD_BYTES_MAX
    );
  }

  /**
   * Returns the matching schema if it is already registered under the subject and the request would
   * not change it.
   */
  private registeredMatch(
    subject: string,
    request: SchemaRequest,
    normalize: boolean,
  ): FoundSchema | null {
    const { id = -1, version = 0 } = request;
    const config = this.state.config(subject);
    const changes = request.tagsToAdd?.length || request.tagsToRemove?.length ||
      request.propagatesTags;
    if (changes || changesSchemas(config)) return null;
    const found = this.find(subject, request, { normalize, latestOnly: version === -1 });
    if (found === null) return null;
    if (version <= 0) return id < 0 || found.id === id ? found : null;
    if (found.id !== id) return null;
    const imported = this.state.version(subject, version);
    return imported?.id === id && imported.guid === found.guid ? imported : null;
  }

  private requireMode(subject: string, { id = -1 }: SchemaRequest): void {
    const mode = this.state.mode(subject);
    const reject = (requested: string): never => {
      const context = prefixOf(contextOf(subject));
      throw notPermitted(`Subject ${subject} in context ${context} is not in ${requested} mode`);
    };
    requireWritable(this.state, subject);
    if (id >= 0 && !isImporting(mode)) reject("import");
    if (id < 0 && mode !== "READWRITE") reject("read-write");
  }

  private withTags(subject: string, request: SchemaRequest): SchemaRequest {
    const { tagsToAdd = [], tagsToRemove = [] } = request;
    if (tagsToAdd.length + tagsToRemove.length === 0) return request;
    const { parsed } = this.parser.canonical(subject, request, {
      isStored: true,
      normalize: false,
    });
    const text = retagged(parsed, tagsToAdd, tagsToRemove);
    return { ...request, text, version: request.version ?? -1 };
  }

  private write(
    subject: string,
    request: SchemaRequest,
    { normalize, force = false }: RegisterOptions,
  ): RegistryResult<RegisteredSchema> {
    const { state, parser } = this;
    const config = state.config(subject);
    const isImport = isImporting(state.mode(subject));
    const versions = state.sortedVersions(subject);
    const active = versions.filter(({ isDeleted }) => !isDeleted);
    const next = (versions.at(-1)?.version ?? 0) + 1;
    const { version: requested = 0 } = request;
    const withDefaults = isImport
      ? request
      : this.withDefaults(request, active.at(-1) ?? null, config, next);
    const requestedId = state.mode(subject) === "IMPORT" ? request.id ?? -1 : -1;
    const isStored = requestedId >= 0 || config.validateNewSchemas === false;
    const schema = this.canonical(subject, withDefaults, { isStored, normalize });

    const context = contextOf(subject);
    const knownId = state.idOf(context, schema);
    const sharedId = knownId !== null && (requestedId < 0 || requestedId === knownId)
      ? knownId
      : null;
    if (requested === 0) {
      const withId = active.filter(({ id }) => requestedId < 0 || requestedId === id);
      const existing = findSameSchema(schema, withId, parser);
      if (existing !== null) return { changes: [], response: withoutStorageFields(existing) };
    }
    if (!isImport && !force) {
      const reasons = incompatibilitiesWith(schema, active, config, parser);
      if (reasons.length > 0) {
        throw incompatible(
          "Schema being registered is incompatible with an earlier schema for subject " +
            `"${subject}", details: [${reasons.join(", ")}]`,
        );
      }
    }
    if (requested > 0 && requested !== next && !isImport) {
      throw invalidSchema("Version is not one more than previous version");
    }
    const version = requested > 0 ? requested : next;
    const id = sharedId ?? (requestedId >= 0 ? requestedId : state.nextId(context));
    if (requestedId >= 0) this.requireFreeId(context, id, schema);
    const { type, text, references, metadata, ruleSet, guid } = schema;
    const value = {
      subject,
      version,
      id,
      type,
      text,
      references,
      metadata,
      ruleSet,
      isDeleted: false,
    };
    const changes: Change[] = [
      ...this.newContext(context),
      ...this.superseded(versions, value),
      { kind: "SCHEMA", subject, version, value },
    ];
    const { isDeleted: _, ...registered } = value;
    return { changes: withHighestIds(state, changes), response: { ...registered, guid } };
  }

  /**
   * Parses a schema according to its subject's config. Imported schemas are not normalized or
   * validated. Throws `RegistryError`.
   */
  private canonical(
    subject: string,
    candidate: Candidate,
    { isStored, normalize }: CanonicalOptions,
  ): CanonicalSchema {
    const { state, parser } = this;
    if (isImporting(state.mode(subject))) {
      return parser.canonical(subject, candidate, { isStored: true, normalize: false });
    }
    return parser.canonical(subject, candidate, {
      isStored,
      normalize,
      checksTypes: isStored,
      checksFields: state.config(subject).validateFields === true,
    });
  }

  /**
   * Fills in the fields that the request omits from the latest version, and applies the subject's
   * defaults and overrides.
   */
  private withDefaults(
    request: SchemaRequest,
    latest: StoredSchema | null,
    config: Config,
    next: number | null,
  ): SchemaRequest {
    let schema = request;
    if (request.text.trim() === "") {
      if (latest === null) throw invalidSchema("Empty schema");
      schema = { ...request, text: latest.text, type: latest.type, references: latest.references };
    }
    if (request.propagatesTags && latest !== null) {
      const tags = this.parser.stored(latest).tagged?.() ?? [];
      const { parsed } = this.parser.canonical(latest.subject, schema, {
        isStored: true,
        normalize: false,
      });
      if (tags.length > 0) schema = { ...schema, text: retagged(parsed, tags, []) };
    }
    const { defaultMetadata = null, overrideMetadata = null } = config;
    const { defaultRuleSet = null, overrideRuleSet = null } = config;
    const metadata = mergeMetadata(
      mergeMetadata(defaultMetadata, request.metadata ?? latest?.metadata ?? null),
      overrideMetadata,
    );
    const ruleSet = mergeRuleSets(
      mergeRuleSets(defaultRuleSet, request.ruleSet ?? latest?.ruleSet ?? null),
      overrideRuleSet,
    );
    const recordsVersion = next !== null &&
      ((request.version ?? 0) !== 0 || declaresVersion(metadata));
    return {
      ...schema,
      metadata: recordsVersion ? withVersion(metadata, next) : metadata,
      ruleSet,
    };
  }

  private requireFreeId(context: string, id: number, schema: CanonicalSchema): void {
    const existing = this.state.byId(id, prefixOf(context));
    if (existing === null || (existing.guid === schema.guid && existing.type === schema.type)) {
      return;
    }
    throw notPermitted(
      `Overwrite new schema with id ${id} in context ${prefixOf(context)} is not permitted.`,
    );
  }

  private newContext(context: string): Change[] {
    if (context === DEFAULT_CONTEXT || this.state.namedContexts.includes(context)) return [];
    return [{ kind: "CONTEXT", context, isThere: true }];
  }

  /**
   * Permanently deletes the soft-deleted versions of a schema that is registered again, unless they
   * are referenced.
   */
  private superseded(versions: readonly StoredSchema[], { id, version }: SchemaVersion): Change[] {
    const superseded = versions.filter((old) =>
      old.isDeleted && old.id === id && old.version < version &&
      this.state.referrersOf(old.subject, old.version, true).length === 0
    );
    return superseded.map(({ subject, version }) => ({
      kind: "SCHEMA",
      subject,
      version,
      value: null,
    }));
  }

  /**
   * Looks up a schema in a subject. If there is no match, retries with the metadata and rules that
   * it would inherit. Throws `RegistryError`.
   */
  lookUp(
    subject: string,
    request: SchemaRequest,
    normalize: boolean,
    withDeleted: boolean,
  ): FoundSchema | null {
    const options = { normalize, withDeleted, includesBroken: true };
    const found = this.find(subject, request, options);
    const latest = this.state.latest(subject);
    if (found !== null || latest === null || request.text.trim() === "") return found;
    const withDefaults = this.withDefaults(
      { ...request, propagatesTags: false },
      latest,
      this.state.config(subject),
      null,
    );
    const isChanged = withDefaults.metadata !== request.metadata ||
      withDefaults.ruleSet !== request.ruleSet;
    return isChanged ? this.find(subject, withDefaults, options) : null;
  }

  private find(
    subject: string,
    request: Candidate,
    { normalize, withDeleted = false, latestOnly = false, includesBroken = false }: FindOptions,
  ): FoundSchema | null {
    if (request.text.trim() === "") return null;
    const { state, parser } = this;
    const schema = this.canonical(subject, request, { isStored: true, normalize });
    const versions = latestOnly
      ? [state.latest(subject)].filter((each) => each !== null)
      : state.sortedVersions(subject).filter(({ isDeleted }) => withDeleted || !isDeleted);
    const same = versions.findLast((each) => isIdentical(schema, each));
    if (same !== undefined && !latestOnly) return withoutStorageFields(same);
    return same ?? findSameSchema(schema, versions, parser) ??
      findByEarlierText(schema, versions, includesBroken, parser) ?? null;
  }

  /**
   * Returns the reasons why a schema is incompatible with the given versions, or an empty list.
   * Throws `RegistryError`.
   */
  check(
    subject: string,
    request: SchemaRequest,
    previous: readonly StoredSchema[],
    normalize: boolean,
  ): string[] {
    if (request.text.trim() === "") throw invalidSchema("Empty schema");
    const config = this.state.config(subject);
    const isStored = config.validateNewSchemas === false;
    const schema = this.canonical(subject, request, { isStored, normalize });
    return incompatibilitiesWith(schema, previous, config, this.parser);
  }

  /** Explains why `register` rejects a schema as incompatible. Throws `RegistryError`. */
  conflicts(subject: string, request: SchemaRequest, normalize: boolean): Conflicts {
    const config = this.state.config(subject);
    const versions = this.state.sortedVersions(subject);
    const active = versions.filter(({ isDeleted }) => !isDeleted);
    const next = (versions.at(-1)?.version ?? 0) + 1;
    const withDefaults = this.withDefaults(request, active.at(-1) ?? null, config, next);
    const isStored = config.validateNewSchemas === false;
    const schema = this.canonical(subject, withDefaults, { isStored, normalize });
    return conflictsWith(schema, active, config, this.parser);
  }

  /**
   * Registers a copy of a version with different tags, metadata or rules. Throws `RegistryError`.
   */
  retag(subject: string, version: number, change: TagChange): RegistryResult<RegisteredSchema> {
    const schema = this.state.version(subject, version);
    if (schema === null) {
      throw this.state.has(subject, false) ? versionNotFound(version) : subjectNotFound(subject);
    }
    requireWritable(this.state, subject);
    const { newVersion, tagsToAdd, tagsToRemove } = change;
    const request = {
      ...schema,
      id: -1,
      text: retagged(this.parser.stored(schema), tagsToAdd, tagsToRemove),
      metadata: withVersion(change.metadata ?? schema.metadata, newVersion ?? 0),
      ruleSet: this.changedRules(subject, change),
      version: newVersion ?? 0,
    };
    return this.write(subject, request, { normalize: false });
  }

  private changedRules(subject: string, change: TagChange): RuleSet | null {
    const { rulesToMerge, rulesToRemove, newVersion, ruleSet } = change;
    if (rulesToMerge === null && rulesToRemove === null) return ruleSet;
    const before = this.state.version(subject, newVersion === null ? -1 : newVersion - 1);
    const merged = mergeRuleSets(before?.ruleSet ?? null, rulesToMerge);
    return merged === null ? null : withoutRules(merged, rulesToRemove ?? []);
  }
}

export interface TagChange {
  /** Must be the latest version plus one. */
  readonly newVersion: number | null;
  readonly tagsToAdd: readonly TaggedEntity[];
  readonly tagsToRemove: readonly TaggedEntity[];
  readonly metadata: Metadata | null;
  readonly ruleSet: RuleSet | null;
  readonly rulesToMerge: RuleSet | null;
  readonly rulesToRemove: readonly string[] | null;
}

/** Throws `RegistryError`. */
export function requireWritable(state: RegistryState, subject: string | null): void {
  const mode = state.mode(subject);
  if (mode !== "READONLY" && mode !== "READONLY_OVERRIDE") return;
  const context = subject === null ? "" : prefixOf(contextOf(subject));
  throw notPermitted(`Subject ${subject} in context ${context} is in read-only mode`);
}

/** Returns the schema text with updated tags. Throws `RegistryError` if a path does not exist. */
function retagged(
  parsed: ParsedSchema,
  toAdd: readonly TaggedEntity[],
  toRemove: readonly TaggedEntity[],
): string {
  if (parsed.retagged === undefined) {
    throw invalidSchema(`Schemas of type ${parsed.type} do not support tags`);
  }
  try {
    return parsed.retagged(toAdd, toRemove);
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error;
    throw invalidSchema(error.message);
  }
}
