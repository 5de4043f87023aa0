/** Schemas for `/subjects`, which summarizes the schema registry and previews changes to it. */
import { z } from "zod";
import {
  Count,
  dryRunQuery,
  listOf,
  listQuery,
  planFields,
  QueryFlag,
  queryInteger,
} from "./common.ts";

export const SchemaType = z.enum(["AVRO", "JSON", "PROTOBUF"]).meta({ id: "SchemaType" });

export const CompatibilityLevel = z.enum([
  "BACKWARD",
  "BACKWARD_TRANSITIVE",
  "FORWARD",
  "FORWARD_TRANSITIVE",
  "FULL",
  "FULL_TRANSITIVE",
  "NONE",
]).meta({ id: "CompatibilityLevel" });
export type CompatibilityLevel = z.infer<typeof CompatibilityLevel>;

export const SubjectName = z.string().min(1).max(1_000).meta({ example: "orders-value" });
const Version = z.number().int().meta({ example: 1 });

export const SubjectsQuery = z.strictObject({
  ...listQuery(["subject", "type", "version", "compatibility"]),
  deleted: QueryFlag.optional().meta({ description: "Include soft-deleted subjects" }),
});

export const Subject = z.object({
  subject: z.string(),
  type: SchemaType,
  version: Version.meta({
    description: "The latest version. Soft-deleted ones count only if there is no other",
  }),
  id: z.number().int().meta({ description: "The schema ID of that version" }),
  compatibility: CompatibilityLevel,
  isCompatibilityInherited: z.boolean().meta({
    description: "Whether the level is that of the subject's context or of the registry",
  }),
  isDeleted: z.boolean().meta({ description: "Whether all versions are soft-deleted" }),
}).meta({ id: "Subject" });
export type Subject = z.infer<typeof Subject>;
export const Subjects = listOf(Subject, "Subjects");
export type Subjects = z.infer<typeof Subjects>;

export const SubjectVersion = z.object({
  subject: z.string(),
  version: Version,
  isDeleted: z.boolean().meta({ description: "Whether the version is soft-deleted" }),
}).meta({ id: "SubjectVersion" });
export type SubjectVersion = z.infer<typeof SubjectVersion>;

export const REFERRERS_MAX = 50;

const SubjectTopic = z.string().nullable().meta({
  description: "The topic after which the subject is named, if it exists and you may describe it",
});

export const SubjectDetails = Subject.extend({
  inheritedCompatibility: CompatibilityLevel.meta({
    description: "The level that applies if the subject has no config",
  }),
  topic: SubjectTopic,
  versions: z.array(z.object({
    version: Version,
    id: z.number().int(),
    isDeleted: z.boolean(),
    referencedBy: z.array(SubjectVersion).meta({
      description: `At most ${REFERRERS_MAX} of the versions that reference this one`,
    }),
  })).meta({ description: "Oldest first" }),
}).meta({ id: "SubjectDetails" });
export type SubjectDetails = z.infer<typeof SubjectDetails>;

export const SchemaUses = z.object({
  items: z.array(SubjectVersion).meta({ description: "Soft-deleted versions come last" }),
  total: Count,
}).meta({ id: "SchemaUses" });
export type SchemaUses = z.infer<typeof SchemaUses>;

export const DeleteSubjectQuery = z.strictObject({
  ...dryRunQuery,
  version: queryInteger(1, 0x7fffffff).optional().meta({
    description: "Version to delete (default: all)",
  }),
  permanent: QueryFlag.optional().meta({
    description: "Permanently delete versions that are already soft-deleted",
  }),
});
export type DeleteSubjectQuery = z.infer<typeof DeleteSubjectQuery>;

export const SubjectDeleted = z.object({
  ...planFields,
  versions: z.array(Version),
  lostIds: z.array(z.number().int()).meta({
    description: "Schema IDs that no longer resolve, so that their records cannot be deserialized",
  }),
  topic: SubjectTopic,
}).meta({ id: "SubjectDeleted" });
export type SubjectDeleted = z.infer<typeof SubjectDeleted>;

export const SubjectChangeQuery = z.strictObject({ ...dryRunQuery });

export const SetCompatibility = z.strictObject({
  level: CompatibilityLevel.nullable().meta({
    description: "Null deletes the subject's config, so that it inherits the level",
  }),
}).meta({ id: "SetCompatibility" });

export const CompatibilitySet = z.object({
  ...planFields,
  before: CompatibilityLevel,
  after: CompatibilityLevel,
}).meta({ id: "CompatibilitySet" });
export type CompatibilitySet = z.infer<typeof CompatibilitySet>;

export const CheckSchema = z.strictObject({
  type: SchemaType,
  schema: z.string().min(1),
  references: z.array(z.strictObject({ name: z.string(), subject: SubjectName, version: Version }))
    .max(1_000).optional(),
}).meta({ id: "CheckSchema" });
export type CheckSchema = z.infer<typeof CheckSchema>;

export const Incompatibility = z.object({
  kind: z.string().meta({ example: "READER_FIELD_MISSING_DEFAULT_VALUE" }),
  reader: z.enum(["new", "old"]).meta({
    description: "The schema that cannot read data written with the other",
  }),
  location: z.string().meta({
    description: "The field's name if it is known, or else a path in the schema",
  }),
  message: z.string(),
}).meta({ id: "Incompatibility" });
export type Incompatibility = z.infer<typeof Incompatibility>;

export const SchemaChecked = z.discriminatedUnion("result", [
  z.object({ result: z.literal("compatible"), version: Version }),
  z.object({ result: z.literal("registered"), version: Version }),
  z.object({ result: z.literal("invalid"), message: z.string() }),
  z.object({
    result: z.literal("incompatible"),
    level: CompatibilityLevel,
    version: Version.nullable().meta({ description: "The newest version that conflicts" }),
    incompatibilities: z.array(Incompatibility),
    total: Count.meta({ description: "The number of incompatibilities, including unlisted ones" }),
  }),
]).meta({ id: "SchemaChecked" });
export type SchemaChecked = z.infer<typeof SchemaChecked>;

/** The registry stores records of up to 4 MiB. */
export const SCHEMA_FILE_BYTES_MAX = 4_200_000;

export const SchemaFile = z.strictObject({
  name: z.string().max(1_000).meta({ example: "order.avsc" }),
  data: z.base64().max(SCHEMA_FILE_BYTES_MAX / 3 * 4).meta({ description: "The file in base64" }),
}).meta({ id: "SchemaFile" });

export const SchemaFileDecoded = z.object({
  schema: z.string(),
  type: SchemaType.nullable().meta({ description: "Null if neither content nor name identify it" }),
}).meta({ id: "SchemaFileDecoded" });
export type SchemaFileDecoded = z.infer<typeof SchemaFileDecoded>;
