/** The shape of the JSON that `data_reader.ts` writes: union wrappers and field aliases. */
import { type AvroType, fullName } from "../../../../lib/avro/types.ts";
import { collectionShape, type JsonShape, objectShape } from "../json_shape.ts";

const shapes = new WeakMap<AvroType, JsonShape | null>();

export function avroShape(type: AvroType): JsonShape | null {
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
