/** The schema registry: below `/registry` of the node's HTTP address, and on one of its own as Confluent's has it. */
import type { HttpService, SchemaValidator, ServiceHost } from "../host.ts";

export const REGISTRY: HttpService = {
  path: "/registry",
  own: { key: "takhin.registry.address", portStep: 1 },
  async open(surface) {
    const { openRegistryApp } = await import("./http/app.ts");
    return openRegistryApp(surface);
  },
};

/** For topics that take only records with registered schemas. */
export async function openSchemaValidator(surface: ServiceHost): Promise<SchemaValidator> {
  const { RecordSchemas } = await import("./record_schemas.ts");
  const { sharedRegistry } = await import("./registry.ts");
  return new RecordSchemas(sharedRegistry(surface));
}
