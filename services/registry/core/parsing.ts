/** From what is sent or stored to schemas that can be compared, with all that they refer to. */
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
import { guidOf, type Identity, type Reference } from "./guid.ts";
import type { RegisteredSchema, RegistryState, StoredSchema } from "./state.ts";
import { besides, contextOf } from "./subjects.ts";

/** How many stored schemas are kept parsed. */
const PARSED_MAX = 1000;

/** How many schemas one may refer to, directly or not. */
const REFERENCES_MAX = 1000;

/** A schema that is to be registered or looked up. */
export interface Candidate extends Identity {
  /** Whatever was sent: a type that there is not is refused once the schema is parsed. */
  readonly type: string;
}

interface TypedSchema extends Identity {
  readonly type: SchemaType;
}

/** The same with its text in the form that is stored. */
export interface CanonicalSchema extends TypedSchema {
  readonly parsed: ParsedSchema;
  readonly guid: string;
  earlierTexts(): readonly EarlierText[];
}

export interface CanonicalOptions {
  /** Not checked as strictly as new schemas are. */
  readonly isStored: boolean;
  readonly normalize: boolean;
  /** Refuses a stored one, too, that uses types which are not there. */
  readonly checksTypes?: boolean;
  /** Refuses what `validateFields` is for. */
  readonly checksFields?: boolean;
}

/** Throws `RegistryError`. */
function typeOf(name: string): SchemaType {
  const type = SCHEMA_TYPES.find((each) => each === name);
  if (type === undefined) throw invalidSchema(`Invalid schema type ${name}`);
  return type;
}

export class SchemaParser {
  private readonly parsed = new LRUCache<string, ParsedSchema>({ max: PARSED_MAX });

  constructor(
    private readonly state: RegistryState,
    private readonly parserOf: (type: SchemaType) => ParseSchema,
  ) {}

  /** Throws `RegistryError`. */
  canonical(subject: string, sent: Candidate, options: CanonicalOptions): CanonicalSchema {
    const type = typeOf(sent.type);
    const latest = sent.references.map((each) => this.withVersion(subject, each));
    const references = options.normalize ? inOrder(latest) : latest;
    const parse = (text: string) =>
      this.parse(subject, { ...sent, type, text, references }, options.isStored);
    let parsed = parse(sent.text);
    if (options.checksTypes) this.refusing(type, () => parsed.checkTypes?.());
    if (options.checksFields) this.refusing(type, () => parsed.checkFields?.());
    const original = parsed;
    const earlierTexts = () => original.earlierTexts?.(options.normalize) ?? [];
    // What is normalized is another schema, with a canonical text of its own.
    if (options.normalize) parsed = parse(parsed.normalized());
    const schema = { ...sent, type, text: parsed.canonical, references };
    return { ...schema, parsed, guid: guidOf(schema), earlierTexts };
  }

  /** Throws `RegistryError`. */
  stored(schema: RegisteredSchema): ParsedSchema {
    const key = `${schema.type} ${schema.guid} ${contextOf(schema.subject)}`;
    const known = this.parsed.get(key);
    if (known !== undefined) return known;
    const parsed = this.parse(schema.subject, schema, true);
    this.parsed.set(key, parsed);
    return parsed;
  }

  /** What a schema's parser takes, for whoever parses it elsewhere. Throws `RegistryError`. */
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
    return this.refusing(schema.type, () => this.parserOf(schema.type)(source));
  }

  private refusing<T>(type: SchemaType, work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw invalidSchema(`Invalid schema of type ${type}, details: ${error.message}`);
    }
  }

  private withVersion(subject: string, reference: Reference): Reference {
    if (reference.version !== -1) return reference;
    return { ...reference, version: this.referred(subject, reference, false).version };
  }

  private referred(subject: string, reference: Reference, withDeleted: boolean): StoredSchema {
    const named = besides(subject, reference.subject);
    const schema = this.state.version(named, reference.version, withDeleted);
    if (schema !== null) return schema;
    throw invalidSchema(
      `No schema reference found for subject "${named}" and version ${reference.version}`,
    );
  }

  /** All that is referred to, what is used before what uses it; each name once. */
  private resolve(
    subject: string,
    references: readonly Reference[],
    withDeleted: boolean,
  ): ResolvedReference[] {
    const resolved: ResolvedReference[] = [];
    const seen = new Set<string>();
    const visit = (within: string, names: readonly Reference[]) => {
      for (const reference of names) {
        const schema = this.referred(within, reference, withDeleted);
        if (seen.has(reference.name)) continue;
        seen.add(reference.name);
        if (seen.size > REFERENCES_MAX) {
          throw invalidSchema(`The schema refers to more than ${REFERENCES_MAX} others`);
        }
        visit(schema.subject, schema.references);
        resolved.push({ name: reference.name, text: schema.text });
      }
    };
    visit(subject, references);
    return resolved;
  }
}

function inOrder(references: readonly Reference[]): Reference[] {
  const distinct = new Map(references.map((each) => [JSON.stringify(each), each]));
  return [...distinct.values()].sort((a, b) =>
    a.subject === b.subject ? a.version - b.version : a.subject < b.subject ? -1 : 1
  );
}
