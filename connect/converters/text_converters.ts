/** StringConverter and SimpleHeaderConverter. */
import { Buffer } from "node:buffer";
import { asBuffer, plainBytes } from "../../lib/bytes.ts";
import { customKey, InvalidValue, parseConfig } from "../config/config_def.ts";
import { parseString } from "../data/parse_string.ts";
import { OPTIONAL_STRING } from "../data/schema.ts";
import { convertToString, javaToString } from "../data/value_text.ts";
import type { ConverterPlugin } from "../plugins/plugin.ts";

/** As in Java, an unmappable character is encoded as `?`, and invalid bytes are decoded as U+FFFD. */
interface Charset {
  encode(text: string): Uint8Array;
  decode(bytes: Uint8Array): string;
}

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export const UTF_8: Charset = {
  encode: (text) => utf8Encoder.encode(text.isWellFormed() ? text : text.replace(/\p{Cs}/gu, "?")),
  decode: (bytes) => utf8Decoder.decode(bytes),
};

function singleByte(unmappable: RegExp): Charset {
  return {
    encode: (text) => plainBytes(Buffer.from(text.replace(unmappable, "?"), "latin1")),
    decode: (bytes) => asBuffer(bytes).toString("latin1").replace(unmappable, "\ufffd"),
  };
}

function utf16(label: "utf-16le" | "utf-16be"): Charset {
  return {
    encode(text) {
      const bytes = Buffer.from(text.toWellFormed(), "utf16le");
      return plainBytes(label === "utf-16be" ? bytes.swap16() : bytes);
    },
    decode: (bytes) => new TextDecoder(label, { ignoreBOM: true }).decode(bytes),
  };
}

const UTF_16_WITH_BOM: Charset = {
  encode: (text) => utf16("utf-16be").encode(text === "" ? "" : `\ufeff${text}`),
  decode: (bytes) =>
    new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-16be").decode(bytes),
};

const LATIN_1 = singleByte(/[\u0100-\u{10ffff}]/gu);
const ASCII = singleByte(/\P{ASCII}/gu);
const CHARSETS = new Map(Object.entries({
  UTF8: UTF_8,
  UTF16: UTF_16_WITH_BOM,
  UTF16BE: utf16("utf-16be"),
  UTF16LE: utf16("utf-16le"),
  ISO88591: LATIN_1,
  LATIN1: LATIN_1,
  USASCII: ASCII,
  ASCII,
}));
const CHARSET_NAMES = "UTF-8, UTF-16, UTF-16BE, UTF-16LE, ISO-8859-1 or US-ASCII";

const STRING_CONFIG = {
  "converter.encoding": customKey("STRING", {
    doc: `Character set: ${CHARSET_NAMES}.`,
    default: "UTF-8",
    importance: "HIGH",
  }, (name) => {
    const charset = CHARSETS.get(name.toUpperCase().replace(/[-_]/g, ""));
    if (charset === undefined) throw new InvalidValue(`Use ${CHARSET_NAMES}`);
    return charset;
  }),
};

export const stringConverter: ConverterPlugin = {
  type: "converter",
  roles: ["converter", "header_converter"],
  config: STRING_CONFIG,
  create(config) {
    const charset = parseConfig(STRING_CONFIG, config)["converter.encoding"];
    return {
      encode: (_topic, schema, value) =>
        value === null ? null : charset.encode(javaToString(schema, value)),
      decode: (_topic, bytes) => ({
        schema: OPTIONAL_STRING,
        value: bytes === null ? null : charset.decode(bytes),
      }),
    };
  },
};

export const simpleHeaderConverter: ConverterPlugin = {
  type: "converter",
  roles: ["header_converter"],
  config: {},
  create: () => ({
    encode: (_topic, schema, value) =>
      value === null ? null : UTF_8.encode(convertToString(schema, value)),
    decode: (_topic, bytes) =>
      bytes === null ? { schema: null, value: null } : parseString(UTF_8.decode(bytes)),
  }),
};
