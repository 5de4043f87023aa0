/** `io.confluent.connect.avro.AvroConverter`, on the built-in schema registry or on another one. */
import { RegistryClient } from "../../../client/schema_registry/registry_client.ts";
import { parseConfig } from "../../config/config_def.ts";
import { registryError } from "../../data/errors.ts";
import type { ConverterPlugin } from "../../plugins/plugin.ts";
import { ExternalRegistry } from "../registry/external_registry.ts";
import { AVRO_CONFIG } from "./avro_config.ts";
import { AvroDeserializer } from "./avro_deserializer.ts";
import { AvroSerializer } from "./avro_serializer.ts";

export const avroConverter: ConverterPlugin = {
  type: "converter",
  roles: ["converter"],
  config: AVRO_CONFIG,
  dynamicKeys: /^request\.header\./,

  create(raw, part, context) {
    const config = parseConfig(AVRO_CONFIG, raw);
    const external = ExternalRegistry.of(raw, part);
    const registry = external === null
      ? context.registry
      : new RegistryClient((path, body) => external.send(path, body), registryError);
    const role = part === "key" ? "key" : "value";
    const serializer = new AvroSerializer(config, role, registry);
    const deserializer = new AvroDeserializer(config, role, registry);
    return {
      usesSchemaIds: true,
      encode: (topic, schema, value) => serializer.encode(topic, schema, value),
      decode: (topic, bytes, header) => deserializer.decode(topic, bytes, header),
    };
  },

  validate: async (raw, part) => await ExternalRegistry.of(raw, part)?.probe() ?? [],
};
