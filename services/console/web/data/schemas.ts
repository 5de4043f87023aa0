/** The schema registry response fields that the console uses. */
import { path, REGISTRY } from "./request.ts";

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

export interface Compatibility {
  readonly compatibilityLevel: string;
}

export const SCHEMA_TYPES = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = typeof SCHEMA_TYPES[number];

export const SUBJECTS = `${REGISTRY}subjects`;

export function subjectPath(subject: string, ...rest: (string | number)[]): string {
  return `${SUBJECTS}/${path(subject, ...rest)}`;
}
