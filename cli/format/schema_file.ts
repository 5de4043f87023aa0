/** Reads the schema file of `schema register` and `schema check`. */
import { ArgumentError, type Arguments } from "../../lib/text/args.ts";
import { TextEncodingError } from "../../lib/text/text_encoding.ts";
import { decodeSchemaFile, typeByExtension } from "../../services/registry/schema_file.ts";
import { SCHEMA_TYPES, type SchemaType } from "../../services/registry/schemas/parsed_schema.ts";

export const SCHEMA_FILE_OPTIONS = {
  type: {
    value: "TYPE",
    choices: SCHEMA_TYPES.map((type) => type.toLowerCase()),
    summary: "avro, json or protobuf (default: by file extension)",
  },
  encoding: {
    value: "NAME",
    summary: "Text encoding, such as gbk (default: detect Unicode)",
  },
} as const;

export interface SchemaFile {
  readonly type: SchemaType;
  readonly text: string;
}

function detectSchemaType(args: Arguments, path: string): SchemaType {
  const named = args.text("type");
  const type = named === undefined
    ? typeByExtension(path)
    : SCHEMA_TYPES.find((each) => each === named.toUpperCase());
  if (type !== undefined) return type;
  throw new ArgumentError(
    named === undefined
      ? `cannot infer the schema type of ${path}; use --type avro, json or protobuf`
      : `--type: expected avro, json or protobuf, got ${named}`,
  );
}

/** Throws `ArgumentError`. */
export async function readSchemaFile(args: Arguments, path: string): Promise<SchemaFile> {
  const type = detectSchemaType(args, path);
  try {
    return { type, text: decodeSchemaFile(await Deno.readFile(path), args.text("encoding")) };
  } catch (error) {
    const [likely] = error instanceof TextEncodingError ? error.candidates : [];
    const hint = likely === undefined
      ? ""
      : `, or specify its encoding: --encoding ${likely.encoding}`;
    throw new ArgumentError(`cannot read ${path}: ${(error as Error).message}${hint}`);
  }
}
