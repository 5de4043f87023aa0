import {
  RegistryClient,
  type RegistryFailure,
} from "../../../client/schema_registry/registry_client.ts";
import { portableClock } from "../../runtime/clock.ts";
import { requireKnownOptions } from "../../runtime/options.ts";
import type { SchemaRegistry, SchemaRegistryOptions } from "../../codecs.d.ts";
import { avroFormat, jsonFormat } from "./formats.ts";
import { type Registry, registryCodec } from "./registry_codec.ts";
import { createTransport } from "./transport.ts";

const OPTIONS = ["url", "auth", "autoRegister", "subject", "retryTimeout", "fetch"] as const;

const REMEDIES: Readonly<Record<number, string>> = {
  401: " Check the option auth.",
  403: " Check the permissions of the principal in the option auth.",
  409: " Make the schema compatible, or delete the subject if its records are no longer needed.",
};

function errorOf(failure: RegistryFailure): Error {
  if (typeof failure === "string") return new Error(failure);
  const { path, status, message } = failure;
  const reason = message?.replace(/\.?$/, ".") ??
    "the response is not from a schema registry. Check the option url.";
  const remedy = REMEDIES[status] ?? "";
  return new Error(
    `The schema registry responded to ${path} with status ${status}: ${reason}${remedy}`,
  );
}

export function schemaRegistry(options: SchemaRegistryOptions): SchemaRegistry {
  requireKnownOptions("schemaRegistry()", options, OPTIONS);
  const { autoRegister = true, subject = (topic, part) => `${topic}-${part}` } = options;
  if (typeof autoRegister !== "boolean") throw new TypeError("autoRegister must be a boolean");
  for (const name of ["subject", "fetch"] as const) {
    if (options[name] === undefined || typeof options[name] === "function") continue;
    throw new TypeError(`The schema registry's option ${name} must be a function`);
  }
  const registry: Registry = {
    client: new RegistryClient(createTransport(options, portableClock), errorOf),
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
