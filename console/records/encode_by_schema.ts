/** Writes what somebody gives as JSON by a schema of the registry, which is loaded for the first such record. */
import type { Surface } from "../../broker/surface.ts";
import { SchemaDataError } from "../../registry/schemas/parsed_schema.ts";
import { ContentError, type EncodeBySchema } from "./content_bytes.ts";

export function encodeBySchema(surface: Surface): EncodeBySchema {
  return async (json, schemaId) => {
    const { registryOf } = await import("../../registry/serdes.ts");
    const registry = registryOf(surface);
    const schema = await registry.schemaById(schemaId);
    if (schema === null) throw new ContentError(`There is no schema ${schemaId} in the registry`);
    try {
      return registry.encode(schema, json, { logicalTypes: true });
    } catch (error) {
      if (!(error instanceof SchemaDataError)) throw error;
      throw new ContentError(`It does not fit schema ${schemaId}: ${error.message}`);
    }
  };
}
