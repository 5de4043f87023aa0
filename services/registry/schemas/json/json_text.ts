/**
 * JSON as Confluent Schema Registry stores it: members keep their source order, even if their names
 * are numeric, and numbers keep their precision.
 */
import {
  formatJson,
  type JsonNode,
  JsonNumber,
  JsonTreeParser,
} from "../../../../lib/text/json_tree.ts";

/** The maximum nesting depth of arrays and objects. */
const NESTING_MAX = 500;

/** The registry's wording of what the parser expects. Every other expectation concerns a string. */
const EXPECTED: Readonly<Record<string, string>> = {
  "a value": "a value",
  "the end of the text": "end of input",
  "':'": "a colon",
  "',' or ']'": "a comma or ]",
  "',' or '}'": "a comma or }",
};

/** Throws `SyntaxError` with line and column. */
export function parseJson(text: string): JsonNode {
  return new SchemaTextParser(text).parse();
}

class SchemaTextParser extends JsonTreeParser {
  override value(depth = 0): JsonNode {
    if (depth > NESTING_MAX) throw new SyntaxError(`nested more than ${NESTING_MAX} levels deep`);
    return super.value(depth);
  }

  protected override number(): JsonNumber {
    return new JsonNumber(asJavaNumber(super.number().text));
  }

  protected override invalid(expected: string): Error {
    const { text, position } = this;
    const before = text.slice(0, position).split("\n");
    const found = position < text.length ? JSON.stringify(text[position]) : "end of input";
    const location = `line ${before.length}, column ${before.at(-1)!.length + 1}`;
    return new SyntaxError(
      `expected ${EXPECTED[expected] ?? "a string"}, got ${found} (${location})`,
    );
  }
}

/** Like `BigDecimal.toString`, or `BigInteger.toString` for integers. */
function asJavaNumber(text: string): string {
  if (!/[.eE]/.test(text)) return text === "-0" ? "0" : text;
  const [, sign, whole, fraction = "", exponent = "0"] =
    /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text)!;
  const digits = (whole + fraction).replace(/^0+(?=\d)/, "");
  const scale = fraction.length - Number(exponent);
  const magnitude = digits.length - 1 - scale;
  const minus = digits === "0".repeat(digits.length) ? "" : sign;
  if (scale >= 0 && magnitude >= -6) {
    if (scale === 0) return minus + digits;
    const padded = digits.padStart(scale + 1, "0");
    return `${minus}${padded.slice(0, -scale)}.${padded.slice(-scale)}`;
  }
  const mantissa = digits.length > 1 ? `${digits[0]}.${digits.slice(1)}` : digits;
  if (magnitude === 0) return minus + mantissa;
  return `${minus}${mantissa}E${magnitude > 0 ? "+" : ""}${magnitude}`;
}

/** Like `formatJson`, but escapes control characters like Jackson. */
export function writeJson(node: JsonNode, isSorted = false): string {
  const written = formatJson(node, isSorted);
  if (!written.includes("\\u00")) return written;
  return written.replace(/\\(?:u(00[01][0-9a-f])|.)/g, (whole, code) => {
    return code === undefined ? whole : `\\u${code.toUpperCase()}`;
  });
}
