/** Conditions on fields of JSON, as people write them: `$.order.id == 9007199254740993`. */
import { compareDecimals } from "../../../lib/text/decimals.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import {
  isExactNumber,
  type JsonPath,
  PathError,
  readPath,
  visitPath,
} from "../../../lib/text/json_path.ts";

const OPERATORS = ["==", "!=", "<=", ">=", "<", ">", "contains", "exists"] as const;
type Operator = typeof OPERATORS[number];

export interface Condition {
  readonly path: JsonPath;
  readonly operator: Operator;
  /** As `parseExactJson` has it. */
  readonly operand: unknown;
}

/** The text is no condition; its message says why. */
export class ConditionError extends Error {
  override name = "ConditionError";
}

function operandOf(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    // A single word needs no quotes.
    if (/^[\w.:+-]+$/.test(text)) return text;
    throw new ConditionError(`${text} is neither a number nor a text in double quotes`);
  }
}

/** Throws `ConditionError`. */
export function parseCondition(text: string): Condition {
  const written = text.trim();
  let start;
  try {
    start = readPath(written);
  } catch (error) {
    throw error instanceof PathError ? new ConditionError(error.message) : error;
  }
  const rest = written.slice(start.end).trim();
  const operator = rest === "" ? "exists" : OPERATORS.find((each) => rest.startsWith(each));
  if (operator === undefined) {
    throw new ConditionError(
      `After the path, "${text}" needs one of ${OPERATORS.join(", ")}, as in $.order.id == 3`,
    );
  }
  const operand = rest.slice(operator.length).trim();
  const { path } = start;
  if (operator === "exists") {
    if (rest !== "" && operand !== "") {
      throw new ConditionError(`"exists" is the end of a condition`);
    }
    return { path, operator, operand: null };
  }
  if (operand === "") throw new ConditionError(`"${text}" does not say what to compare with`);
  return { path, operator, operand: operandOf(operand) };
}

/** The text of a JSON number; null for what is none. */
function numberText(value: unknown): string | null {
  if (typeof value === "number") return String(value);
  return isExactNumber(value) ? value.rawJSON : null;
}

/** As `compareDecimals`; NaN for what has no order. */
function compare(a: unknown, b: unknown): number {
  const [x, y] = [numberText(a), numberText(b)];
  if (x !== null && y !== null) return compareDecimals(x, y);
  if (typeof a === "string" && typeof b === "string") return a === b ? 0 : a < b ? -1 : 1;
  return a === b ? 0 : NaN;
}

function contains(value: unknown, operand: unknown): boolean {
  if (Array.isArray(value)) return value.some((each) => compare(each, operand) === 0);
  const text = numberText(value) ?? value;
  return typeof text === "string" && text.includes(numberText(operand) ?? String(operand));
}

function holdsFor(value: unknown, { operator, operand }: Condition): boolean {
  if (operator === "exists") return true;
  if (operator === "contains") return contains(value, operand);
  const order = compare(value, operand);
  switch (operator) {
    case "==":
    case "!=": // It is turned round for all values together.
      return order === 0;
    case "<":
      return order < 0;
    case "<=":
      return order <= 0;
    case ">":
      return order > 0;
    case ">=":
      return order >= 0;
  }
}

/**
 * Whether a condition holds for JSON: for one of the values at its path. `!=` holds where none is equal,
 * even if there is none at all.
 */
export function holds(condition: Condition, json: unknown): boolean {
  let found = false;
  visitPath({ json }, "json", condition.path, (value) => {
    found ||= holdsFor(value, condition);
  });
  return condition.operator === "!=" ? !found : found;
}
