/** The forms of version 2 of the API. */

export const V2_TYPE = "application/vnd.kafka.v2+json";

/** How keys and values stand in JSON. */
export const FORMATS = ["binary", "json", "avro", "jsonschema", "protobuf"] as const;
export type Format = typeof FORMATS[number];

/** Each format in a media type of its own. */
export const RECORD_TYPES: readonly string[] = FORMATS.map((format) =>
  `application/vnd.kafka.${format}.v2+json`
);

/** The format that a media type says; binary for one that says none. */
export function formatOf(type: string): Format {
  return FORMATS[RECORD_TYPES.indexOf(type)] ?? "binary";
}
