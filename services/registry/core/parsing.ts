/** Parses submitted and stored schemas, and resolves their references. */
import { LRUCache } from "lru-cache";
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
import { invalidSchema } from "./errors.ts";
import { computeGuid, type Identity, type Reference } from "./guid.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "./state.ts";
import { contextOf, qualifySubject } from "./subjects.ts";

/** The size of the cache of parsed schemas. */
const CACHED_SCHEMAS_MAX = 1000;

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

export class SchemaParser {
  private readonly parsed = new LRUCache<string, ParsedSchema>({ max: CACHED_SCHEMAS_MAX });

  constructor(
    private readonly state: RegistryState,
    private readonly parserOf: (type: SchemaType) => ParseSchema,
  ) {}

  /** Throws `RegistryError`. */
  canonical(subject: string, candidate: Candidate, options: CanonicalOptions): CanonicalSchema {
    const type = typeOf(candidate.type);
    const latest = candidate.references.map((each) => this.withVersion(subject, each));
    const references = options.normalize ? sortReferences(latest) : latest;
    const parse = (text: string) =>
      this.parse(subject, { ...candidate, type, text, references }, options.isStored);
    let parsed = parse(candidate.text);
    if (options.checksTypes) this.translateErrors(type, () => parsed.checkTypes?.());
    if (options.checksFields) this.translateErrors(type, () => parsed.checkFields?.());
    const original = parsed;
    const earlierTexts = () => original.earlierTexts?.(options.normalize) ?? [];
    // The normalized schema is a different schema, so it needs its own canonical text.
    if (options.normalize) parsed = parse(parsed.normalized());
    const schema = { ...candidate, type, text: parsed.canonical, references };
    return { ...schema, parsed, guid: computeGuid(schema), earlierTexts };
  }

  /** Throws `RegistryError`. */
  stored(schema: RegisteredSchema): ParsedSchema {
    const key = `${schema.type} ${schema.guid} ${contextOf(schema.subject)}`;
    const cached = this.parsed.get(key);
    if (cached !== undefined) return cached;
    const parsed = this.parse(schema.subject, schema, true);
    this.parsed.set(key, parsed);
    return parsed;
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

  private parse(subject: string, schema: TypedSchema, isStored: boolean): ParsedSchema {
    const source = this.source(subject, schema, isStored);
    return this.translateErrors(schema.type, () => this.parserOf(schema.type)(source));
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

function sortReferences(references: readonly Reference[]): Reference[] {
  const distinct = new Map(references.map((each) => [JSON.stringify(each), each]));
  return [...distinct.values()].sort((a, b) =>
    a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1
  );
}
