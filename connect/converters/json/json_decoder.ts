/** Decodes JsonConverter's records, with or without an envelope. */
import { isUtf8 } from "node:buffer";
import { LRUCache } from "lru-cache";
import type { JsonNode } from "../../../lib/text/json_tree.ts";
import { DataError } from "../../data/errors.ts";
import type { SchemaAndValue } from "../../data/record.ts";
import type { Schema } from "../../data/schema.ts";
import { JsonParser, parseJson } from "./json_parser.ts";
import { readSchema } from "./json_schema.ts";
import { compileReader, type NodeReader, readSchemaless } from "./json_values.ts";

export interface JsonDecoderOptions {
  readonly hasEnvelope: boolean;
  readonly usesDefaults: boolean;
  /** `schema.content`, the schema of records that have no envelope. */
  readonly schemaText: string | null;
  readonly cachedSchemasMax: number;
}

interface Reader {
  readonly schema: Schema | null;
  readonly read: NodeReader;
}

const CACHE_CHARACTERS_MAX = 4 * 1024 * 1024;
const SCHEMALESS: Reader = { schema: null, read: readSchemaless };
/** With `fatal`, it would take a slower path through UTF-16. */
const utf8 = new TextDecoder();

function invalidEnvelope(): DataError {
  return new DataError(
    'JsonConverter with schemas.enable requires "schema" and "payload" fields and may not contain ' +
      "additional fields. If you are trying to deserialize plain JSON data, set " +
      "schemas.enable=false in your converter configuration.",
  );
}

function decodeText(bytes: Uint8Array): string {
  if (bytes[0] === 0 && bytes.length >= 5) {
    throw new DataError(
      "invalid JSON: the first byte is 0, as in the schema registry's wire format. " +
        "If the topic contains Avro, use io.confluent.connect.avro.AvroConverter.",
    );
  }
  const text = utf8.decode(bytes);
  if (text.includes("\ufffd") && !isUtf8(bytes)) {
    throw new DataError("invalid JSON: the bytes are not valid UTF-8");
  }
  return text;
}

export class JsonDecoder {
  /** The reader of all records, unless they have envelopes. */
  private readonly fixed: Reader | null;
  /** Readers by the text of their schema, so that equal schemas are one object for the caches downstream. */
  private readonly readers: LRUCache<string, Reader>;
  private lastText = "null";
  private lastReader = SCHEMALESS;

  /** Throws `DataError` if `schemaText` is invalid. */
  constructor(private readonly options: JsonDecoderOptions) {
    const given = options.schemaText ? this.compile(options.schemaText) : SCHEMALESS;
    this.fixed = !options.hasEnvelope ? SCHEMALESS : given === SCHEMALESS ? null : given;
    this.readers = new LRUCache({
      max: options.cachedSchemasMax,
      maxSize: CACHE_CHARACTERS_MAX,
      sizeCalculation: (_, text) => text.length,
    });
  }

  /** Throws `DataError`. */
  decode(bytes: Uint8Array): SchemaAndValue {
    const text = decodeText(bytes);
    if (this.fixed === null) return this.decodeEnvelope(text);
    return { schema: this.fixed.schema, value: this.fixed.read(parseJson(text)) };
  }

  private decodeEnvelope(text: string): SchemaAndValue {
    const parser = new JsonParser(text);
    let schemaText: string | undefined;
    let payload: JsonNode | undefined;
    if (parser.accept("{") && !parser.accept("}")) {
      do {
        const name = parser.value();
        if (!parser.accept(":")) throw invalidEnvelope();
        if (name === "schema") schemaText = this.skipSchema(parser, text);
        else if (name === "payload") payload = parser.value(1);
        else throw invalidEnvelope();
      } while (parser.accept(","));
    }
    if (schemaText === undefined || payload === undefined || !parser.accept("}")) {
      throw invalidEnvelope();
    }
    parser.expectEnd();
    const { schema, read } = this.readerOf(schemaText);
    return { schema, value: read(payload) };
  }

  /** Returns the schema's text. A known text is a complete JSON value, so it is not parsed again. */
  private skipSchema(parser: JsonParser, text: string): string {
    const start = parser.position;
    let known = text.slice(start, start + this.lastText.length);
    if (known === this.lastText) known = this.lastText;
    else {
      known = text.slice(start, text.indexOf(',"payload":', start));
      if (!this.readers.has(known)) {
        parser.value(1);
        return text.slice(start, parser.position);
      }
    }
    parser.position += known.length;
    return known;
  }

  private readerOf(schemaText: string): Reader {
    if (schemaText === this.lastText) return this.lastReader;
    let reader = this.readers.get(schemaText);
    if (reader === undefined) {
      // A slice would retain the text of the whole record.
      const copy = structuredClone(schemaText);
      this.readers.set(copy, reader = this.compile(copy));
    }
    this.lastText = schemaText;
    return this.lastReader = reader;
  }

  private compile(schemaText: string): Reader {
    const node = parseJson(schemaText);
    if (node === null) return SCHEMALESS;
    const schema = readSchema(node, this.options.usesDefaults);
    return { schema, read: compileReader(schema, this.options.usesDefaults) };
  }
}
