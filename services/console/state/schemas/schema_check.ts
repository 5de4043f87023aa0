/** Reports what registering a schema would do. */
import { parsePlainJson } from "../../../../lib/text/plain_json.ts";
import type { Conflicts, Finding } from "../../../registry/core/compatibility.ts";
import {
  INCOMPATIBLE,
  INVALID_SCHEMA,
  invalidSubject,
  RegistryError,
} from "../../../registry/core/errors.ts";
import { Registration } from "../../../registry/core/registering.ts";
import { isValidSubject } from "../../../registry/core/subjects.ts";
import type { CheckSchema, Incompatibility, SchemaChecked } from "../../api/schemas.ts";
import { readRegistry, type RegistryCaller } from "./registry_access.ts";
import { resolveSubject } from "./subjects.ts";

/** The maximum number of incompatibilities in a response. */
const LISTED_MAX = 50;

/** Avro accepts comments, which `JSON.parse` does not. */
function parseOrNull(text: string): unknown {
  try {
    return parsePlainJson(text);
  } catch {
    return null;
  }
}

/**
 * Converts a path such as `/fields/1/type/fields/0` to `address.city`. Returns null if it leads
 * through a union or a named type that is defined elsewhere.
 */
function avroFieldName(schema: unknown, path: string): string | null {
  const parts = path.split("/").slice(1);
  const names: string[] = [];
  let node = schema as Record<string, unknown> | undefined;
  for (const [i, part] of parts.slice(0, parts.lastIndexOf("fields") + 2).entries()) {
    // A union's index in a path refers to the writer's branches.
    if (Array.isArray(node) && parts[i - 1] !== "fields") return null;
    node = node?.[part] as typeof node;
    if (parts[i - 1] !== "fields") continue;
    if (typeof node?.name !== "string") return null;
    names.push(node.name);
  }
  return names.length === 0 ? null : names.join(".");
}

function explain({ level, reserved, version }: Conflicts, request: CheckSchema): SchemaChecked {
  const typeChanged = (from: string): Finding => ({
    kind: "SCHEMA_TYPE_CHANGED",
    reader: "new",
    path: "",
    message: `The schema type has changed from ${from} to ${request.type}`,
  });
  const findings = [
    ...reserved,
    ...version === null ? [] : version.findings ?? [typeChanged(version.stored.type)],
  ];
  const avro = request.type === "AVRO" && version !== null
    ? { new: parseOrNull(request.schema), old: parseOrNull(version.stored.text) }
    : null;
  const incompatibilities = findings.slice(0, LISTED_MAX)
    .map(({ kind, reader, path, message }): Incompatibility => ({
      kind,
      reader,
      location: (avro && avroFieldName(avro[reader], path)) ?? path,
      message,
    }));
  return {
    result: "incompatible",
    level,
    version: version?.stored.version ?? null,
    incompatibilities,
    total: findings.length,
  };
}

/** Throws `ConsoleError`. */
export function checkSchema(
  context: RegistryCaller,
  name: string,
  body: CheckSchema,
): Promise<SchemaChecked> {
  const { type, schema: text, references = [] } = body;
  const request = { type, text, references, metadata: null, ruleSet: null };
  return readRegistry(context, ({ state, parser }): SchemaChecked => {
    if (!isValidSubject(name)) throw invalidSubject(name);
    const subject = resolveSubject(state, name);
    const normalize = state.config(subject).normalize === true;
    const registration = new Registration(state, parser);
    try {
      const { changes, response } = registration.register(subject, request, { normalize });
      const result = changes.length === 0 ? "registered" : "compatible";
      return { result, version: response.version };
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      if (error.code === INCOMPATIBLE) {
        return explain(registration.conflicts(subject, request, normalize), body);
      }
      if (error.code !== INVALID_SCHEMA) throw error;
      const message = error.message.replace(/^Invalid schema of type \w+, details: /, "");
      return { result: "invalid", message };
    }
  });
}
