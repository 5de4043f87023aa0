/** Routes that summarize the schema registry and preview changes. Its code is loaded on first use. */
import { z } from "zod";
import { decodeSchemaFile, typeByContent, typeByExtension } from "../../../registry/schema_file.ts";
import { TextEncodingError } from "../../../../lib/text/text_encoding.ts";
import { queryInteger } from "../../api/common.ts";
import {
  CheckSchema,
  CompatibilitySet,
  DeleteSubjectQuery,
  SchemaChecked,
  SchemaFile,
  SchemaFileDecoded,
  SchemaUses,
  SetCompatibility,
  SubjectChangeQuery,
  SubjectDeleted,
  SubjectDetails,
  SubjectName,
  Subjects,
  SubjectsQuery,
} from "../../api/schemas.ts";
import { operation } from "../operation.ts";
import { ConsoleError } from "../console_error.ts";

const tag = "Schemas";
const path = "/subjects/{subject}";
const params = z.object({ subject: SubjectName });

const subjects = () => import("../../state/schemas/subjects.ts");
const changes = () => import("../../state/schemas/subject_changes.ts");

const list = operation({
  method: "get",
  path: "/subjects",
  tag,
  summary: "List subjects with their latest version and compatibility level",
  role: "view",
  query: SubjectsQuery,
  response: Subjects,
  run: async ({ query }, context) => (await subjects()).subjectsPage(context, query),
});

const read = operation({
  method: "get",
  path,
  tag,
  summary: "Get a subject's versions and the schemas that reference them",
  role: "view",
  params,
  response: SubjectDetails,
  run: async ({ params: { subject } }, context) =>
    (await subjects()).subjectDetails(context, subject),
});

const uses = operation({
  method: "get",
  path: "/schemas/{id}/subjects",
  tag,
  summary: "Find the subjects and versions of a schema ID in all contexts",
  role: "view",
  params: z.object({ id: queryInteger(0, 0x7fffffff) }),
  response: SchemaUses,
  run: async ({ params: { id } }, context) => (await subjects()).schemaUses(context, id),
});

const check = operation({
  method: "post",
  path: `${path}/check`,
  tag,
  summary: "Check whether a schema can be registered",
  description: "Changes nothing. Register the schema with the schema registry's API.",
  role: "view",
  params,
  body: CheckSchema,
  response: SchemaChecked,
  async run({ params: { subject }, body }, context) {
    const { checkSchema } = await import("../../state/schemas/schema_check.ts");
    return await checkSchema(context, subject, body);
  },
});

const decode = operation({
  method: "post",
  path: "/schemas/decode",
  tag,
  summary: "Detect the text encoding and schema type of a file",
  description: "Changes nothing. Accepts UTF-8, UTF-16 and UTF-32.",
  role: "view",
  body: SchemaFile,
  response: SchemaFileDecoded,
  run({ body: { name, data } }) {
    try {
      const schema = decodeSchemaFile(Uint8Array.fromBase64(data));
      // The content decides, because Avro schemas are often saved as `.json`.
      return { schema, type: typeByContent(schema) ?? typeByExtension(name) ?? null };
    } catch (error) {
      if (!(error instanceof TextEncodingError)) throw error;
      throw new ConsoleError(
        400,
        "INVALID_REQUEST",
        `Cannot read ${name}: ${error.message}.`,
        "data",
      );
    }
  },
});

const setLevel = operation({
  method: "put",
  path: `${path}/compatibility`,
  tag,
  summary: "Set a subject's compatibility level",
  role: "admin",
  params,
  query: SubjectChangeQuery,
  body: SetCompatibility,
  response: CompatibilitySet,
  run: async ({ params: { subject }, query: { dryRun = false }, body: { level } }, context) =>
    (await changes()).setCompatibility(context, subject, level, dryRun),
});

const remove = operation({
  method: "delete",
  path,
  tag,
  summary: "Delete a subject or one of its versions",
  description: "A soft delete keeps schemas readable by ID, and must precede a permanent delete. " +
    "Referenced versions cannot be deleted.",
  role: "admin",
  params,
  query: DeleteSubjectQuery,
  response: SubjectDeleted,
  run: async ({ params: { subject }, query }, context) =>
    (await changes()).removeSubject(context, subject, query),
});

export const SCHEMA_OPERATIONS = [list, read, uses, check, decode, setLevel, remove];
