/** What `Facts.java` reads from the jars of a Kafka release. */
import { readTestText } from "../../lib/testing/testdata.ts";

/** A field of Kafka's JSON message definitions. */
export interface FieldSpec {
  readonly name: string;
  readonly type: string;
  readonly versions?: string;
  readonly nullableVersions?: string;
  readonly taggedVersions?: string;
  readonly flexibleVersions?: string;
  readonly tag?: number | string;
  readonly default?: string | number | boolean | null;
  readonly ignorable?: boolean | string;
  readonly fields?: readonly FieldSpec[];
}

export interface MessageSpec {
  readonly name: string;
  readonly type: string;
  readonly apiKey?: number;
  readonly validVersions: string;
  readonly flexibleVersions?: string;
  readonly latestVersionUnstable?: boolean;
  readonly listeners?: readonly string[];
  readonly fields?: readonly FieldSpec[];
  readonly commonStructs?: readonly Pick<FieldSpec, "name" | "fields">[];
}

export type Attributes = Readonly<Record<string, unknown>>;

export interface KafkaFacts {
  readonly version: string;
  readonly messages: readonly MessageSpec[];
  readonly errors: Readonly<Record<string, Attributes>>;
  /** The highest production level of each feature. */
  readonly features: Readonly<Record<string, number>>;
  /** By resource type and name, such as "topic retention.ms". */
  readonly configs: Readonly<Record<string, Attributes>>;
  /** The subjects whose classes were not found in this release. */
  readonly unreadable: readonly string[];
}

export const FACTS_FIXTURE = "kafka_spec/facts.json.gz";

/** Returns the facts of the release that is Takhin's specification. */
export async function recordedFacts(): Promise<KafkaFacts> {
  return JSON.parse(await readTestText(FACTS_FIXTURE));
}

export const fieldName = ({ name }: FieldSpec): string => name[0].toLowerCase() + name.slice(1);

export const fieldVersions = (field: FieldSpec): string => field.versions ?? field.taggedVersions!;

export const elementType = ({ type }: FieldSpec): string => type.replace("[]", "");

/** Returns the fields of a struct or of an array's structs, or undefined for other types. */
export function childrenOf(
  field: FieldSpec,
  message: MessageSpec,
): readonly FieldSpec[] | undefined {
  return field.fields ??
    message.commonStructs?.find(({ name }) => name === elementType(field))?.fields;
}
