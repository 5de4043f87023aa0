/**
 * The schema registry service. It is served under `/registry` on the node's HTTP address, and at
 * the root of a dedicated address like Confluent Schema Registry.
 */
import type { HttpService, SchemaSource, SchemaValidator } from "../host.ts";

export const REGISTRY: HttpService = {
  path: "/registry",
  dedicatedAddress: { key: "takhin.registry.address", portOffset: 1 },
  async open(serviceHost) {
    const { openRegistryApp } = await import("./http/app.ts");
    return openRegistryApp(serviceHost);
  },
  async openSchemaLookup(serviceHost, listener) {
    const { RegistrySchemaLookup } = await import("./schema_lookup.ts");
    const { sharedRegistry } = await import("./registry.ts");
    return new RegistrySchemaLookup(sharedRegistry(serviceHost), listener);
  },
};

/** Creates the validator for topics with schema validation enabled. */
export async function openSchemaValidator(source: SchemaSource): Promise<SchemaValidator> {
  const { RecordSchemas } = await import("./record_schemas.ts");
  return new RecordSchemas(source);
}
