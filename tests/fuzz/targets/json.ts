import { JsonDecoder } from "../../../connect/converters/json/json_decoder.ts";
import { parseJson as connectJson } from "../../../connect/converters/json/json_parser.ts";
import { DataError } from "../../../connect/data/errors.ts";
import { parseString } from "../../../connect/data/parse_string.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { JsonSource, JsonSyntaxError } from "../../../lib/text/json_source.ts";
import { parseJson as streamsJson } from "../../../sdk/codecs/json_text.ts";
import { parseLongBody } from "../../../services/proxy/http/long_body.ts";
import { parseJson as commentedJson } from "../../../services/registry/schemas/avro/json.ts";
import { parseJson as registryJson } from "../../../services/registry/schemas/json/json_text.ts";
import { parseJsonSchema } from "../../../services/registry/schemas/json/mod.ts";
import { InvalidSchemaError } from "../../../services/registry/schemas/parsed_schema.ts";
import { HttpError } from "../../../services/proxy/http/errors.ts";
import { MIB, type Target, utf8Of } from "../harness.ts";

const DOCUMENTS = [
  '{"records": [{"a":-1.50e+3,"b":"x\\n\\u00e9\\"é"}, true, null, 1234567890123456],\n"c":{}}',
  "⟦[⟧1.0⟦]⟧",
  '{⟦"k⓪":[0.10],⟧"z":"⟦\\\\⟧"}',
  "[1.⟦0⟧1]",
];

function jsonTarget(
  name: string,
  parse: Target["parse"],
  errors: Target["errors"],
  ...samples: string[]
): Target {
  return { name: `JSON (${name})`, parse, errors, samples: [...DOCUMENTS, ...samples] };
}

const ENVELOPES = { hasEnvelope: true, usesDefaults: true, schemaText: null, cachedSchemasMax: 1 };

export const JSON_TARGETS: readonly Target[] = [
  jsonTarget("Connect", connectJson, [DataError]),
  jsonTarget("Connect headers", parseString, [], "{1:[2024-01-02,03:04:05.006Z]}"),
  jsonTarget("exact numbers", parseExactJson, [SyntaxError]),
  jsonTarget("source text", (input) => JsonSource.parse(input).minified(), [JsonSyntaxError]),
  jsonTarget("registry", registryJson, [SyntaxError]),
  jsonTarget("with comments", commentedJson, [SyntaxError], '⟦/* a */⟧ ["b"] // c'),
  jsonTarget("REST proxy", (input) => [...parseLongBody(utf8Of(input))], [HttpError]),
  jsonTarget("streams", (input) => streamsJson(utf8Of(input), "reject", (value) => value), [
    SyntaxError,
    /^The (JSON|number) /,
  ]),
  {
    name: "JSON envelope",
    parse: (input) => new JsonDecoder(ENVELOPES).decode(utf8Of(input)),
    errors: [DataError],
    samples: [
      '{"schema":{"type":"struct","fields":[⟦{"field":"f⓪","type":"int64","default":1},⟧{"field":"m","type":"map",' +
      '"keys":{"type":"int8"},"values":{"type":"bytes","optional":true}}]},"payload":{⟦"f⓪":2,⟧"m":[[1,"YQ=="]]}}',
      '{"schema":{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},"payload":1.25}',
      '{"schema":⟦{"type":"array","items":⟧{"type":"float"}⟦}⟧,"payload":⟦[⟧1⟦]⟧}',
    ],
  },
  {
    name: "JSON Schema",
    parse: (text) =>
      [true, false].map((isStored) => parseJsonSchema({ text, references: [], isStored })),
    errors: [InvalidSchemaError],
    samples: [
      '{"$schema":"http://json-schema.org/draft-07/schema#","$id":"urn:a","type":"object","required":["a"],' +
      '"properties":{"a":{"$ref":"#/definitions/b"},"c":{"type":"array","items":{"$ref":"#"},"maxItems":3}},' +
      '"definitions":{"b":{"oneOf":[{"pattern":"^(?!b)[a-z]+$"},{"enum":[1,"x"]},{"multipleOf":0.5}]}}}',
      '{"enum":[1.⟦0⟧1,2]}',
      '⟦{"not":⟧{}⟦}⟧',
      '{"properties":{⟦"p①":{"$ref":"#/properties/p⓪"},⟧"p0":{"enum":[⟦①,⟧0]}}}',
    ],
    regressions: [['{"enum":[1.⟦0⟧1,2]}', MIB], ['{"pattern":"⟦(?!⟧"}', MIB]],
  },
];
