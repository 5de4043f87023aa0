/** The schema registry response fields that the console uses. */
import { path, REGISTRY } from "./request.ts";
import { refresh } from "./resource.ts";

export interface Schema {
  readonly subject: string;
  readonly id: number;
  readonly version: number;
  /** Absent for Avro. */
  readonly schemaType?: string;
  readonly schema: string;
  readonly references?: readonly {
    readonly name: string;
    readonly subject: string;
    readonly version: number;
  }[];
}

export const SCHEMA_TYPES = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = typeof SCHEMA_TYPES[number];

export const SUBJECTS = `${REGISTRY}subjects`;

/** Refetches everything that a change to the registry may affect. */
export async function refreshSchemas(): Promise<void> {
  await Promise.all([SUBJECTS, "subjects", "schemas/"].map(refresh));
}

export function subjectPath(subject: string, ...rest: (string | number)[]): string {
  return `${SUBJECTS}/${path(subject, ...rest)}`;
}
