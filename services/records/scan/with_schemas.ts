/** Searches chunks, loading the schemas that their records need on demand. */
import { schemaFingerprint } from "../../registry/schemas/fingerprint.ts";
import type { Serdes } from "../../registry/serdes.ts";
import type { SearchChunk } from "./partition_scan.ts";
import type { Chunk, ChunkResult } from "./chunk.ts";
import type { PortableSchema, RequiredSchema } from "./portable_schemas.ts";

/** Returns the registry that decodes keys or values, or null to leave them undecoded. */
export type RegistryFor = (isKey: boolean) => Promise<Serdes | null>;

/** The result caches schemas, so it serves one search. */
export function withSchemas(
  registryFor: RegistryFor,
  search: (chunk: Chunk) => Promise<ChunkResult>,
): SearchChunk {
  const schemas: PortableSchema[] = [];
  return async (chunk) => {
    for (;;) {
      const result = await search({ ...chunk, schemas });
      if (result.needed.length === 0) return result;
      const { topic } = chunk.spec;
      schemas.push(
        ...await Promise.all(result.needed.map((each) => find(registryFor, topic, each))),
      );
    }
  };
}

async function find(
  registryFor: RegistryFor,
  topic: string,
  need: RequiredSchema,
): Promise<PortableSchema> {
  const registry = await registryFor(need.isKey);
  const found = registry && await registry.schemaOf(need.mark, topic, need.isKey);
  if (registry === null || found === null) return { ...need, schema: null };
  const { id, type, subject, isAmbiguous } = found;
  const source = await registry.sourceOf(found);
  const fingerprint = schemaFingerprint(id, type, source);
  return { ...need, schema: { id, type, subject, fingerprint, isAmbiguous, source } };
}
