/** The keys that control the mapping between Connect's schemas and Avro's. */
import { key, type Parsed } from "../../config/config_def.ts";

export const AVRO_MAPPING_CONFIG = {
  "connect.meta.data": key.boolean({
    doc:
      "Keep Connect's names, versions, parameters and defaults as properties of the Avro schema.",
    default: "true",
  }),
  "enhanced.avro.schema.support": key.boolean({
    doc: "Write enums as Avro enums, and name a union's members by their full names.",
    default: "false",
  }),
  "scrub.invalid.names": key.boolean({
    doc: "Replace the characters of names that are invalid in Avro.",
    default: "false",
  }),
  "ignore.default.for.nullables": key.boolean({
    doc: "Write a null field as null, even if it has a default value.",
    default: "false",
  }),
  "allow.optional.map.keys": key.boolean({
    doc: "Write a map with optional string keys as an Avro map, not as an array of entries.",
    default: "false",
  }),
  "flatten.singleton.unions": key.boolean({
    doc: "Read a union with one member as that member.",
    default: "true",
  }),
  "generalized.sum.type.support": key.unsupported("Use enhanced.avro.schema.support.", "false"),
  "discard.type.doc.default": key.unsupported("Remove it.", "false"),
};

export type AvroOptions = Parsed<typeof AVRO_MAPPING_CONFIG>;
