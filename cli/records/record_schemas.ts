/** The schema options of `produce` and `import`. */
import type { ClusterClient } from "../../client/cluster.ts";
import type { ImportSchemas } from "../../client/record_files/import/types.ts";
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { RegistryError } from "../../services/registry/core/errors.ts";
import { type PartOptions, RegistrySchemas } from "../../services/registry/import_schemas.ts";
import { type RegisteredSchema, Serdes } from "../../services/registry/serdes.ts";
import { InputError } from "../command.ts";
import { withRegistry } from "../connection/schema_registry.ts";

const LATEST = -1;

/** Throws `ArgumentError`. */
async function resolveSchema(
  serdes: Serdes,
  name: string,
  option: string,
): Promise<RegisteredSchema> {
  try {
    return await serdes.resolve({ subject: name, version: LATEST });
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
    const byId = /^\d+$/.test(name) ? await serdes.schemaById(Number(name)) : null;
    if (byId !== null) return byId;
    throw new ArgumentError(`--${option}: subject or schema ID ${name} not found in the registry`);
  }
}

/** Throws `ArgumentError`. */
async function partOptions(
  args: Arguments,
  serdes: Serdes,
  prefix: "" | "key-",
): Promise<PartOptions> {
  const name = args.text(`${prefix}schema`);
  const message = args.text(`${prefix}message`);
  const messageOption = `--${prefix}message`;
  if (name === undefined) return { message, messageOption, schemaOption: `--${prefix}schema` };
  const schema = await resolveSchema(serdes, name, `${prefix}schema`);
  const names = schema.parsed.messageNames?.();
  if (message === undefined || names?.includes(message)) return { schema, message, messageOption };
  throw new ArgumentError(
    names === undefined
      ? `${messageOption} requires a Protobuf schema, but ${name} is ${schema.type}`
      : `${messageOption}: ${name} has no message ${message}; it has ${names.join(", ")}`,
  );
}

/** Resolves the schema options. The registry is not contacted until an option or a record refers to it. */
export function withImportSchemas<T>(
  args: Arguments,
  topic: string,
  run: (openSchemas: (cluster: ClusterClient) => Promise<ImportSchemas>) => Promise<T>,
): Promise<T> {
  return withRegistry(args, async (registry) => {
    const serdes = new Serdes(registry, () => systemClock.monotonic());
    const options = {
      registry,
      serdes,
      topic,
      idInHeader: args.text("schema-id-in") === "header",
      key: await partOptions(args, serdes, "key-"),
      value: await partOptions(args, serdes, ""),
    };
    const open = (cluster: ClusterClient) =>
      Promise.resolve(new RegistrySchemas({ ...options, cluster }));
    return await run(open).catch((error) => {
      if (!(error instanceof RegistryError)) throw error;
      throw new InputError(
        `cannot check the file's schemas: ${error.message.replace(/\.$/, "")}. This requires the ` +
          `Read permission on the topic ${SCHEMAS_TOPIC}`,
      );
    });
  });
}
