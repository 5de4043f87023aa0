/** The schema registry as the produce API uses it. The registry's code is loaded on first use. */
import type { Caller, ServiceHost } from "../../../host.ts";
import { RegistryError } from "../../../registry/core/errors.ts";
import { SchemaDataError } from "../../../registry/schemas/parsed_schema.ts";
import type { RegisteredSchema, Serdes } from "../../../registry/serdes.ts";
import type { NewContent, RecordPart } from "../../api/records.ts";
import { ConsoleError } from "../../http/console_error.ts";
import { ContentError } from "../../records/content_bytes.ts";

export interface Encoded {
  readonly payload: Uint8Array;
  /** The record header that identifies the schema, if the payload has no prefix. */
  readonly header?: readonly [name: string, value: Uint8Array];
}

async function serdesOf(serviceHost: ServiceHost): Promise<Serdes> {
  const { sharedSerdes } = await import("../../../registry/serdes.ts");
  return sharedSerdes(serviceHost);
}

/** Converts a `RegistryError` to the API's error; the console would report it as an internal error. */
export async function withRegistry<T>(run: () => T | Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
    const message = `Cannot read the schema registry: ${error.message}`;
    throw error.status === 403
      ? new ConsoleError(403, "TOPIC_AUTHORIZATION_FAILED", message)
      : new ConsoleError(503, "BROKER_NOT_AVAILABLE", message);
  }
}

/** Throws `ConsoleError`. */
async function readableSchema(
  serviceHost: ServiceHost,
  caller: Caller,
  id: number,
  subject?: string,
): Promise<RegisteredSchema> {
  const { requirePermission } = await import("../../../registry/http/authorization.ts");
  await withRegistry(() => requirePermission(serviceHost, caller, "Read"));
  const schema = await findSchema(serviceHost, id, subject);
  if (schema === null) throw new ConsoleError(404, "RESOURCE_NOT_FOUND", `Schema ${id} not found.`);
  return schema;
}

/** Throws `ConsoleError`. */
export function latestSchema(
  serviceHost: ServiceHost,
  caller: Caller,
  subject: string,
): Promise<RegisteredSchema> {
  return withRegistry(async () => {
    const { requirePermission } = await import("../../../registry/http/authorization.ts");
    await requirePermission(serviceHost, caller, "Read");
    return await (await serdesOf(serviceHost)).resolve({ subject, version: -1 }).catch((error) => {
      if (!(error instanceof RegistryError && error.status === 404)) throw error;
      throw new ConsoleError(404, "RESOURCE_NOT_FOUND", `Subject ${subject} not found.`);
    });
  });
}

/** Throws `ConsoleError`. */
export async function messageNames(
  serviceHost: ServiceHost,
  caller: Caller,
  id: number,
  subject?: string,
): Promise<readonly string[]> {
  return (await readableSchema(serviceHost, caller, id, subject)).parsed.messageNames?.() ?? [];
}

/** Throws `ConsoleError`. */
export async function exampleData(
  serviceHost: ServiceHost,
  caller: Caller,
  id: number,
  { subject, message }: Pick<NewContent, "subject" | "message">,
): Promise<string> {
  const { parsed } = await readableSchema(serviceHost, caller, id, subject);
  try {
    return parsed.example(serviceHost.clock.now(), message);
  } catch (error) {
    if (!(error instanceof SchemaDataError)) throw error;
    throw new ConsoleError(409, "INVALID_REQUEST", `Cannot generate an example: ${error.message}.`);
  }
}

function findSchema(
  serviceHost: ServiceHost,
  id: number,
  subject?: string,
): Promise<RegisteredSchema | null> {
  return withRegistry(async () => (await serdesOf(serviceHost)).schemaById(id, subject));
}

/** Throws `ContentError`, and `ConsoleError` if the registry cannot be read. */
export async function encodeWithSchema(
  serviceHost: ServiceHost,
  { data, schemaId, subject, message, schemaIdIn }: NewContent,
  part: RecordPart,
): Promise<Encoded> {
  if (schemaId === undefined) throw new ContentError('The encoding "schema" requires a schemaId');
  const schema = await findSchema(serviceHost, schemaId, subject);
  if (schema === null) throw new ContentError(`Schema ${schemaId} not found in the registry`);
  const serdes = await serdesOf(serviceHost);
  const options = { logicalTypes: true, plainValues: true, message };
  try {
    return schemaIdIn === "header"
      ? serdes.encodeWithHeader(schema, data, part === "key", options)
      : { payload: serdes.encode(schema, data, options) };
  } catch (error) {
    throw error instanceof SchemaDataError ? new ContentError(error.message) : error;
  }
}
