/** The Avro implementation of `ParsedSchema`. */
import { type AvroType, fullName } from "../../../../lib/avro/types.ts";
import { writeType } from "../../../../lib/avro/write.ts";
import { collectionShape, type JsonShape, objectShape } from "../json_shape.ts";
import {
  type DecodeOptions,
  type EncodeOptions,
  type Incompatibility,
  InvalidSchemaError,
  type ParsedSchema,
  type SchemaSource,
  type TaggedEntity,
} from "../parsed_schema.ts";
import { avroIncompatibilities } from "./compatibility.ts";
import { readData } from "./data_reader.ts";
import { writeData } from "./data_writer.ts";
import { avroExample } from "./example.ts";
import { type AvroTree, parseAvro } from "./parse.ts";
import { changeTags, taggedEntities } from "./tags.ts";

const shapes = new WeakMap<AvroType, JsonShape | null>();

/** Throws `InvalidSchemaError`. */
export function parseAvroSchema(source: SchemaSource): ParsedSchema {
  try {
    return new AvroSchema(source, parseAvro(source));
  } catch (error) {
    // Deep nesting can overflow the JSON parser's stack before our depth limit applies.
    if (error instanceof RangeError) {
      throw new InvalidSchemaError("The schema is nested too deeply");
    }
    throw error;
  }
}

class AvroSchema implements ParsedSchema {
  readonly type = "AVRO";
  readonly canonical: string;
  private readonly root: AvroType;

  constructor(private readonly source: SchemaSource, private readonly tree: AvroTree) {
    this.root = tree.root;
    this.canonical = writeType(tree.root, { known: tree.referenced });
  }

  resolved(): string {
    return writeType(this.root, { form: "normal" });
  }

  normalized(): string {
    return writeType(this.root, { known: this.tree.referenced, form: "normal" });
  }

  formatted(format: string): string | null {
    return format.toLowerCase() === "resolved" ? writeType(this.root) : null;
  }

  incompatibilities(writer: ParsedSchema): readonly Incompatibility[] {
    if (!(writer instanceof AvroSchema)) {
      throw new TypeError(`Cannot compare a ${writer.type} schema with an Avro schema`);
    }
    return avroIncompatibilities(this.tree, writer.root);
  }

  toJson(payload: Uint8Array, options?: DecodeOptions): string {
    return readData(this.root, payload, options);
  }

  jsonShape(): JsonShape | null {
    return avroShape(this.root);
  }

  fromJson(json: string, options?: EncodeOptions): Uint8Array {
    return writeData(this.root, json, options);
  }

  example(nowMs: number): string {
    return avroExample(this.root, nowMs);
  }

  recordName(): string | null {
    return this.root.kind === "record" ? fullName(this.root) : null;
  }

  hasField(name: string): boolean {
    return this.root.kind === "record" && this.root.fields.some((field) => field.name === name);
  }

  tagged(): readonly TaggedEntity[] {
    return taggedEntities(this.root);
  }

  retagged(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string {
    const { root, referenced } = parseAvro({ ...this.source, isStored: true });
    changeTags(root, toAdd, toRemove);
    return writeType(root, { known: referenced });
  }
}

/** The shape of the JSON that `data_reader.ts` writes: union wrappers and field aliases. */
function avroShape(type: AvroType): JsonShape | null {
  let shape = shapes.get(type);
  if (shape === undefined) shapes.set(type, shape = buildShape(type));
  return shape;
}

function buildShape(type: AvroType): JsonShape | null {
  switch (type.kind) {
    case "union":
      return objectShape(() =>
        type.branches.map((
          branch,
        ) => [fullName(branch), { aliases: [[]], shape: avroShape(branch) }])
      );
    case "record":
      return objectShape(() =>
        type.fields.map(({ name, aliases, type }) => [
          name,
          { aliases: aliases.map((alias) => [alias]), shape: avroShape(type) },
        ])
      );
    case "array":
      return collectionShape(avroShape(type.items));
    case "map":
      return collectionShape(avroShape(type.values));
    default:
      return null;
  }
}
