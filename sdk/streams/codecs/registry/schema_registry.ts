import { portableClock } from "../../../runtime/clock.ts";
import { requireKnownOptions } from "../../../runtime/options.ts";
import type { SchemaRegistry, SchemaRegistryOptions } from "../../api.d.ts";
import { RegistryClient } from "./client.ts";
import { avroFormat, jsonFormat } from "./formats.ts";
import { type Registry, registryCodec } from "./registry_codec.ts";
import { createTransport } from "./transport.ts";

const OPTIONS = ["url", "auth", "autoRegister", "subject", "retryTimeout", "fetch"] as const;

export function schemaRegistry(options: SchemaRegistryOptions): SchemaRegistry {
  requireKnownOptions("schemaRegistry()", options, OPTIONS);
  const { autoRegister = true, subject = (topic, part) => `${topic}-${part}` } = options;
  if (typeof autoRegister !== "boolean") throw new TypeError("autoRegister must be a boolean");
  for (const name of ["subject", "fetch"] as const) {
    if (options[name] === undefined || typeof options[name] === "function") continue;
    throw new TypeError(`The schema registry's option ${name} must be a function`);
  }
  const registry: Registry = {
    client: new RegistryClient(createTransport(options, portableClock)),
    autoRegister,
    subjectOf(topic, part) {
      const name = subject(topic, part);
      // A URL parser would resolve dots as path segments, even if they are escaped.
      if (typeof name === "string" && !/^\.{0,2}$/.test(name)) return name;
      throw new TypeError(
        `The option subject returned ${JSON.stringify(name)}, which is not a valid name`,
      );
    },
  };
  return {
    avro: (schema, options) => registryCodec(registry, avroFormat(schema, options)),
    json: (schema, options) => registryCodec(registry, jsonFormat(schema, options)),
  };
}
