/** The parser of each type of schema, loaded once there is a schema of that type. */
import type { ParseSchema, SchemaType } from "./parsed_schema.ts";

const LOADERS: Readonly<Record<SchemaType, () => Promise<ParseSchema>>> = {
  AVRO: async () => (await import("./avro/avro_schema.ts")).parseAvroSchema,
  JSON: async () => (await import("./json/mod.ts")).parseJsonSchema,
  PROTOBUF: async () => (await import("./protobuf/mod.ts")).parseProtobufSchema,
};

const loaded = new Map<SchemaType, ParseSchema>();

/** A parser is needed that is not loaded: `withParsers` does that, and begins again. */
class MissingParserError extends Error {
  constructor(readonly type: SchemaType) {
    super(`The parser of ${type} is not loaded`);
  }
}

export function parserOf(type: SchemaType): ParseSchema {
  const parser = loaded.get(type);
  if (parser === undefined) throw new MissingParserError(type);
  return parser;
}

/** Runs something without side effects that parses schemas, with all parsers that it turns out to need. */
export async function withParsers<T>(run: () => T): Promise<T> {
  for (;;) {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof MissingParserError)) throw error;
      loaded.set(error.type, await LOADERS[error.type]());
    }
  }
}
