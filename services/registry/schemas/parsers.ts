/** Loads the parser for each schema type on first use. */
import type { ParseSchema, SchemaType } from "./parsed_schema.ts";

const LOADERS: Readonly<Record<SchemaType, () => Promise<ParseSchema>>> = {
  AVRO: async () => (await import("./avro/avro_schema.ts")).parseAvroSchema,
  JSON: async () => (await import("./json/mod.ts")).parseJsonSchema,
  PROTOBUF: async () => (await import("./protobuf/mod.ts")).parseProtobufSchema,
};

const loaded = new Map<SchemaType, ParseSchema>();

/** Signals `withParsers` to load a parser and retry. */
class MissingParserError extends Error {
  constructor(readonly type: SchemaType) {
    super(`The ${type} parser is not loaded`);
  }
}

export function parserOf(type: SchemaType): ParseSchema {
  const parser = loaded.get(type);
  if (parser === undefined) throw new MissingParserError(type);
  return parser;
}

/**
 * Runs `run`, loading parsers on demand. It is retried after each load, so it must have no side
 * effects.
 */
export async function withParsers<T>(run: () => T | Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof MissingParserError)) throw error;
      loaded.set(error.type, await LOADERS[error.type]());
    }
  }
}
