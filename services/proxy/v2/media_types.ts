/** The media types of API v2. */

export const V2_TYPE = "application/vnd.kafka.v2+json";

/** The embedded formats, which determine how keys and values are represented in JSON. */
export const FORMATS = ["binary", "json", "avro", "jsonschema", "protobuf"] as const;
export type Format = typeof FORMATS[number];

/** The media type of each embedded format. */
export const RECORD_TYPES: readonly string[] = FORMATS.map((format) =>
  `application/vnd.kafka.${format}.v2+json`
);

/** Returns the embedded format of a media type (default: binary). */
export function formatOf(type: string): Format {
  return FORMATS[RECORD_TYPES.indexOf(type)] ?? "binary";
}
