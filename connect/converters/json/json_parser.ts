/** The JSON that Java's JsonConverter accepts. */
import { type JsonNode, JsonNumber, JsonTreeParser } from "../../../lib/text/json_tree.ts";
import { DataError } from "../../data/errors.ts";

/** This is Jackson's limit. */
const NUMBER_CHARACTERS_MAX = 1000;

/** Java's JsonConverter accepts leading zeros. */
const INTEGER = /-?\d+/y;
const FRACTION_AND_EXPONENT = /(?:\.\d+)?(?:[eE][+-]?\d+)?/y;

/** Names a node's type for an error message. */
export function nodeType(node: JsonNode): string {
  if (node === null) return "null";
  if (typeof node !== "object") return typeof node;
  return node instanceof JsonNumber ? "number" : Array.isArray(node) ? "array" : "object";
}

/** Its methods throw `DataError`. */
export class JsonParser extends JsonTreeParser {
  protected override invalid(expected: string): DataError {
    return new DataError(super.invalid(expected).message);
  }

  protected override number(): JsonNumber {
    const { text, position: start } = this;
    INTEGER.lastIndex = start;
    if (!INTEGER.test(text)) throw this.invalid("a value");
    FRACTION_AND_EXPONENT.lastIndex = INTEGER.lastIndex;
    FRACTION_AND_EXPONENT.test(text);
    const end = FRACTION_AND_EXPONENT.lastIndex;
    if (end - start > NUMBER_CHARACTERS_MAX) {
      throw this.invalid(`a number of at most ${NUMBER_CHARACTERS_MAX} characters`);
    }
    this.position = end;
    return new JsonNumber(text.slice(start, end), end === INTEGER.lastIndex);
  }
}

/** Blank text is null, as in Java. Throws `DataError`. */
export function parseJson(text: string): JsonNode {
  const parser = new JsonParser(text);
  return parser.isAtEnd() ? null : parser.parse();
}
