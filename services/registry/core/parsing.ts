/** Parses submitted and stored schemas, and resolves their references. */
import { createHash } from "node:crypto";
import {
  type EarlierText,
  InvalidSchemaError,
  type ParsedSchema,
  type ParseSchema,
  type ResolvedReference,
  SCHEMA_TYPES,
  type SchemaSource,
  type SchemaType,
} from "../schemas/parsed_schema.ts";
import { invalidSchema, RegistryError } from "./errors.ts";
import { computeGuid, type Identity, type Reference } from "./guid.ts";
import { SchemaCache } from "./schema_cache.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "./state.ts";
import { qualifySubject } from "./subjects.ts";
import { VersionScans } from "./version_scans.ts";

/** The maximum number of direct and transitive references of a schema. */
const REFERENCES_MAX = 1000;

/** A schema to register or look up. */
export interface Candidate extends Identity {
  /** Not validated yet: an unknown type is rejected when the schema is parsed. */
  readonly type: string;
}

interface TypedSchema extends Identity {
  readonly type: SchemaType;
}

/** A parsed schema whose text is in the canonical form that the registry stores. */
export interface CanonicalSchema extends TypedSchema {
  readonly parsed: ParsedSchema;
  readonly guid: string;
  earlierTexts(): readonly EarlierText[];
}

export interface CanonicalOptions {
  /** Skips the checks that apply only to new schemas. */
  readonly isStored: boolean;
  readonly normalize: boolean;
  /** Rejects undefined types even if `isStored` is set. */
  readonly checksTypes?: boolean;
  /** Runs the checks that `validateFields` enables. */
  readonly checksFields?: boolean;
}

/** Throws `RegistryError`. */
function typeOf(name: string): SchemaType {
  const type = SCHEMA_TYPES.find((each) => each === name);
  if (type === undefined) throw invalidSchema(`Invalid schema type ${name}`);
  return type;
}

/** A parsed schema from a request, with the texts that have been derived from it so far. */
interface Submitted {
  readonly source: SchemaSource;
  readonly parsed: ParsedSchema;
  normalized?: string;
  readonly earlierTexts: Map<boolean, readonly EarlierText[]>;
}

/**
 * Serves one operation, and parses each schema in its request once, however often the operation is retried.
 * Only `cache` outlives the operation.
 */
export class SchemaParser {
  private readonly submitted: Submitted[] = [];
  private readonly submittedHashes = new Map<ParsedSchema, string | null>();

  constructor(
    private readonly state: RegistryState,
    private readonly parserOf: (type: SchemaType) => ParseSchema,
    private readonly cache = new SchemaCache(state),
    readonly scans = new VersionScans(),
  ) {}

  /** Throws `RegistryError`. */
  canonical(subject: string, candidate: Candidate, options: CanonicalOptions): CanonicalSchema {
    const { normalize, isStored, checksTypes = false } = options;
    const type = typeOf(candidate.type);
    const latest = candidate.references.map((each) => this.withVersion(subject, each));
    const references = normalize ? sortReferences(latest) : latest;
    const source = this.source(subject, { text: candidate.text, references }, isStored);
    const parse = (text: string) =>
      (checksTypes ? this.parseIfValidAsNew(type, { ...source, text }) : null) ??
        this.parseSubmitted(type, { ...source, text });
    const original = parse(candidate.text);
    let { parsed } = original;
    if (checksTypes && original.source.isStored) {
      this.translateErrors(type, () => parsed.checkTypes?.());
    }
    if (options.checksFields) this.translateErrors(type, () => parsed.checkFields?.());
    const earlierTexts = () =>
      original.earlierTexts.getOrInsertComputed(
        normalize,
        () => original.parsed.earlierTexts?.(normalize) ?? [],
      );
    // The normalized schema is a different schema, so it needs its own canonical text.
    if (normalize) parsed = parse(original.normalized ??= parsed.normalized()).parsed;
    const schema = { ...candidate, type, text: parsed.canonical, references };
    return { ...schema, parsed, guid: computeGuid(schema), earlierTexts };
  }

  /**
   * A schema that passes the checks for new schemas needs no separate type check, and the lookup that precedes
   * its registration can share the result.
   */
  private parseIfValidAsNew(type: SchemaType, source: SchemaSource): Submitted | null {
    try {
      return this.findSubmitted(type, source) ??
        this.parseSubmitted(type, { ...source, isStored: false });
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      return null;
    }
  }

  private findSubmitted(type: SchemaType, source: SchemaSource): Submitted | undefined {
    return this.submitted.find((each) =>
      each.parsed.type === type && isSameSource(each.source, source)
    );
  }

  private parseSubmitted(type: SchemaType, source: SchemaSource): Submitted {
    let submitted = this.findSubmitted(type, source);
    if (submitted === undefined) {
      submitted = { source, parsed: this.parse(type, source), earlierTexts: new Map() };
      this.submitted.push(submitted);
    }
    return submitted;
  }

  /** Throws `RegistryError`. */
  stored(schema: RegisteredSchema): ParsedSchema {
    const cached = this.cache.get(schema);
    if (cached !== undefined) return cached;
    const source = this.sourceOf(schema);
    const parsed = this.cache.getScanned(schema) ?? this.parse(schema.type, source);
    this.cache.set(schema, parsed, charactersOf(source));
    return parsed;
  }

  /** Like `stored`, for a version that is only visited by a scan. */
  scanned(schema: RegisteredSchema): ParsedSchema {
    const cached = this.cache.getScanned(schema);
    if (cached !== undefined) return cached;
    const source = this.sourceOf(schema);
    const parsed = this.parse(schema.type, source);
    this.cache.setScanned(schema, parsed, charactersOf(source));
    return parsed;
  }

  /** Whether both have the same `resolved()` text. Throws `RegistryError`. */
  resolvesEqually(parsed: ParsedSchema, stored: StoredSchema): boolean {
    if (parsed.resolved === undefined) return false;
    return this.submittedHashes.getOrInsertComputed(parsed, () => resolvedHash(parsed)) ===
      this.cache.resolvedHash(stored, () => resolvedHash(this.scanned(stored)));
  }

  /**
   * Returns the parser input for a schema, so that it can be parsed on another thread. Throws
   * `RegistryError`.
   */
  sourceOf(schema: Pick<StoredSchema, "subject" | "text" | "references">): SchemaSource {
    return this.source(schema.subject, schema, true);
  }

  private source(
    subject: string,
    { text, references }: Pick<Candidate, "text" | "references">,
    isStored: boolean,
  ): SchemaSource {
    return { text, references: this.resolve(subject, references, isStored), isStored };
  }

  private parse(type: SchemaType, source: SchemaSource): ParsedSchema {
    return this.translateErrors(type, () => this.parserOf(type)(source));
  }

  private translateErrors<T>(type: SchemaType, work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw invalidSchema(`Invalid schema of type ${type}, details: ${error.message}`);
    }
  }

  private withVersion(subject: string, reference: Reference): Reference {
    if (reference.version !== -1) return reference;
    return { ...reference, version: this.referencedSchema(subject, reference, false).version };
  }

  private referencedSchema(
    subject: string,
    reference: Reference,
    withDeleted: boolean,
  ): StoredSchema {
    const qualifiedSubject = qualifySubject(subject, reference.subject);
    const schema = this.state.version(qualifiedSubject, reference.version, withDeleted);
    if (schema !== null) return schema;
    throw invalidSchema(
      `No schema reference found for subject "${qualifiedSubject}" and version ${reference.version}`,
    );
  }

  /** Returns all direct and transitive references in dependency order, without duplicate names. */
  private resolve(
    subject: string,
    references: readonly Reference[],
    withDeleted: boolean,
  ): ResolvedReference[] {
    const resolved: ResolvedReference[] = [];
    const seen = new Set<string>();
    const visit = (referrer: string, names: readonly Reference[]) => {
      for (const reference of names) {
        const schema = this.referencedSchema(referrer, reference, withDeleted);
        if (seen.has(reference.name)) continue;
        seen.add(reference.name);
        if (seen.size > REFERENCES_MAX) {
          throw invalidSchema(
            `The schema has more than ${REFERENCES_MAX} direct and transitive references`,
          );
        }
        visit(schema.subject, schema.references);
        resolved.push({ name: reference.name, text: schema.text });
      }
    };
    visit(subject, references);
    return resolved;
  }
}

function isSameSource(a: SchemaSource, b: SchemaSource): boolean {
  return a.text === b.text && a.isStored === b.isStored &&
    a.references.length === b.references.length &&
    a.references.every(({ name, text }, i) =>
      name === b.references[i].name && text === b.references[i].text
    );
}

function charactersOf({ text, references }: SchemaSource): number {
  return references.reduce((sum, each) => sum + each.text.length, text.length);
}

function resolvedHash(parsed: ParsedSchema): string | null {
  const resolved = parsed.resolved?.();
  return resolved === undefined ? null : createHash("sha256").update(resolved).digest("base64");
}

function sortReferences(references: readonly Reference[]): Reference[] {
  const distinct = new Map(references.map((each) => [JSON.stringify(each), each]));
  return [...distinct.values()].sort((a, b) =>
    a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1
  );
}
