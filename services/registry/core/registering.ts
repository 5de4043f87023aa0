/** Schemas that are registered and looked up: `(request, state) -> records and answer`. */
import {
  InvalidSchemaError,
  type ParsedSchema,
  type TaggedEntity,
} from "../schemas/parsed_schema.ts";
import { incompatibilitiesWith } from "./compatibility.ts";
import {
  incompatible,
  invalidSchema,
  notPermitted,
  subjectNotFound,
  versionNotFound,
} from "./errors.ts";
import type { Reference } from "./guid.ts";
import { withHighestIds } from "./highest_ids.ts";
import {
  mergeMetadata,
  mergeRuleSets,
  type Metadata,
  type RuleSet,
  tellsVersion,
  withoutRules,
  withVersion,
} from "./metadata.ts";
import type { Candidate, CanonicalOptions, CanonicalSchema, SchemaParser } from "./parsing.ts";
import type { Change, SchemaVersion } from "./records.ts";
import { changesSchemas, type Config, isImporting } from "./settings.ts";
import { findByEarlierText, isSameSchema } from "./same_schema.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, prefixOf } from "./subjects.ts";

/** A change that is to be written, and what is answered once it is. */
export interface Decision<T> {
  readonly changes: readonly Change[];
  readonly answer: T;
}

/** What a client sends of a schema. */
export interface SchemaRequest {
  /** Missing where the latest version is registered again with other metadata. */
  readonly text: string;
  readonly type: string;
  readonly references: readonly Reference[];
  readonly metadata: Metadata | null;
  readonly ruleSet: RuleSet | null;
  /** Given by whoever imports schemas. */
  readonly id?: number;
  /** The number that the version is to have; -1 for the next one, which the metadata then tells. */
  readonly version?: number;
  readonly tagsToAdd?: readonly TaggedEntity[];
  readonly tagsToRemove?: readonly TaggedEntity[];
  readonly keepsTags?: boolean;
}

/** Whoever sent the very same schema is not told when it was registered, nor whether it is deleted. */
export type FoundSchema = RegisteredSchema & Partial<StoredSchema>;

function withoutTimes(schema: StoredSchema): FoundSchema {
  const { timestampMs: _, isDeleted: _isDeleted, ...registered } = schema;
  return registered;
}

export interface RegisterOptions {
  readonly normalize: boolean;
  /** Registers what is incompatible as well. */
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
  ): Decision<RegisteredSchema> {
    const known = this.known(subject, request, options.normalize);
    if (known !== null) return { changes: [], answer: known };
    this.requireMode(subject, request);
    const tagged = this.withTags(subject, request);
    return this.write(subject, tagged, options);
  }

  /** The same schema, if it is registered there and nothing is asked for that would change it. */
  private known(subject: string, request: SchemaRequest, normalize: boolean): FoundSchema | null {
    const { id = -1, version = 0 } = request;
    const config = this.state.config(subject);
    const changes = request.tagsToAdd?.length || request.tagsToRemove?.length || request.keepsTags;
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
    const refuse = (wanted: string): never => {
      const context = prefixOf(contextOf(subject));
      throw notPermitted(`Subject ${subject} in context ${context} is not in ${wanted} mode`);
    };
    requireWritable(this.state, subject);
    if (id >= 0 && !isImporting(mode)) refuse("import");
    if (id < 0 && mode !== "READWRITE") refuse("read-write");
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
  ): Decision<RegisteredSchema> {
    const { state, parser } = this;
    const config = state.config(subject);
    const imports = isImporting(state.mode(subject));
    const versions = state.listed(subject);
    const living = versions.filter(({ isDeleted }) => !isDeleted);
    const next = (versions.at(-1)?.version ?? 0) + 1;
    const { version: wanted = 0 } = request;
    const filled = imports ? request : this.filled(request, living.at(-1) ?? null, config, next);
    const sentId = state.mode(subject) === "IMPORT" ? request.id ?? -1 : -1;
    const isStored = sentId >= 0 || config.validateNewSchemas === false;
    const schema = this.canonical(subject, filled, { isStored, normalize });

    const context = contextOf(subject);
    const knownId = state.idOf(context, schema);
    const sharedId = knownId !== null && (sentId < 0 || sentId === knownId) ? knownId : null;
    if (wanted === 0) {
      const there = living.findLast((each) =>
        (sentId < 0 || sentId === each.id) &&
        (each.guid === schema.guid && each.type === schema.type ||
          isSameSchema(schema, each, parser))
      );
      if (there !== undefined) return { changes: [], answer: withoutTimes(there) };
    }
    if (!imports && !force) {
      const reasons = incompatibilitiesWith(schema, living, config, parser);
      if (reasons.length > 0) {
        throw incompatible(
          "Schema being registered is incompatible with an earlier schema for subject " +
            `"${subject}", details: [${reasons.join(", ")}]`,
        );
      }
    }
    if (wanted > 0 && wanted !== next && !imports) {
      throw invalidSchema("Version is not one more than previous version");
    }
    const version = wanted > 0 ? wanted : next;
    const id = sharedId ?? (sentId >= 0 ? sentId : state.highestId(context) + 1);
    if (sentId >= 0) this.requireFreeId(context, id, schema);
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
      ...this.replaced(versions, value),
      { kind: "SCHEMA", subject, version, value },
    ];
    const { isDeleted: _, ...registered } = value;
    return { changes: withHighestIds(state, changes), answer: { ...registered, guid } };
  }

  /** A schema by the rules of its subject; what is imported stays as it is. Throws `RegistryError`. */
  private canonical(
    subject: string,
    sent: Candidate,
    { isStored, normalize }: CanonicalOptions,
  ): CanonicalSchema {
    const { state, parser } = this;
    if (isImporting(state.mode(subject))) {
      return parser.canonical(subject, sent, { isStored: true, normalize: false });
    }
    return parser.canonical(subject, sent, {
      isStored,
      normalize,
      checksTypes: isStored,
      checksFields: state.config(subject).validateFields === true,
    });
  }

  /** With what the latest version and the subject's defaults say where the request says nothing. */
  private filled(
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
    if (request.keepsTags && latest !== null) {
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
    const tells = next !== null && ((request.version ?? 0) !== 0 || tellsVersion(metadata));
    return { ...schema, metadata: tells ? withVersion(metadata, next) : metadata, ruleSet };
  }

  private requireFreeId(context: string, id: number, schema: CanonicalSchema): void {
    const there = this.state.byId(id, prefixOf(context));
    if (there === null || (there.guid === schema.guid && there.type === schema.type)) return;
    throw notPermitted(
      `Overwrite new schema with id ${id} in context ${prefixOf(context)} is not permitted.`,
    );
  }

  private newContext(context: string): Change[] {
    if (context === DEFAULT_CONTEXT || this.state.namedContexts.includes(context)) return [];
    return [{ kind: "CONTEXT", context, isThere: true }];
  }

  /** Deleted versions whose schema comes back go for good, unless others refer to them. */
  private replaced(versions: readonly StoredSchema[], { id, version }: SchemaVersion): Change[] {
    const replaced = versions.filter((old) =>
      old.isDeleted && old.id === id && old.version < version &&
      this.state.referrersOf(old.subject, old.version, true).length === 0
    );
    return replaced.map(({ subject, version }) => ({
      kind: "SCHEMA",
      subject,
      version,
      value: null,
    }));
  }

  /** A schema of a subject, also by what its latest version would lend it. Throws `RegistryError`. */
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
    const filled = this.filled(
      { ...request, keepsTags: false },
      latest,
      this.state.config(subject),
      null,
    );
    const isOther = filled.metadata !== request.metadata || filled.ruleSet !== request.ruleSet;
    return isOther ? this.find(subject, filled, options) : null;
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
      : state.listed(subject).filter(({ isDeleted }) => withDeleted || !isDeleted);
    const same = versions.findLast(({ guid, type }) =>
      guid === schema.guid && type === schema.type
    );
    if (same !== undefined && !latestOnly) return withoutTimes(same);
    return same ?? versions.findLast((each) => isSameSchema(schema, each, parser)) ??
      findByEarlierText(schema, versions, includesBroken, parser) ?? null;
  }

  /** Why a schema may not follow the given versions; empty where it may. Throws `RegistryError`. */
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

  /** Registers a version again with other tags, metadata or rules. Throws `RegistryError`. */
  retag(subject: string, version: number, change: TagChange): Decision<RegisteredSchema> {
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
  /** One more than the latest. */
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

/** The schema's text with other tags. Throws `RegistryError` for places that it does not have. */
function retagged(
  parsed: ParsedSchema,
  toAdd: readonly TaggedEntity[],
  toRemove: readonly TaggedEntity[],
): string {
  if (parsed.retagged === undefined) {
    throw invalidSchema(`Schemas of type ${parsed.type} have no tags`);
  }
  try {
    return parsed.retagged(toAdd, toRemove);
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error;
    throw invalidSchema(error.message);
  }
}
