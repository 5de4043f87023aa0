/**
 * Whether one JSON Schema takes whatever another does, by the rules of Confluent's registry: kinds and paths
 * are theirs. Only what is a reason against it is kept.
 */
import type { CompatibilityPolicy } from "../../parsed_schema.ts";
import { Identities } from "../identities.ts";
import type { CombinedNode, SchemaNode } from "../model.ts";
import { compareArrays } from "./arrays.ts";
import { compareCombined } from "./combined.ts";
import { compareObjects } from "./objects.ts";
import { compareEnums, compareNumbers, compareStrings } from "./scalars.ts";

/** What two schemas say at a path relative to them, as a sentence without its beginning. */
interface Statement {
  readonly path: string;
  readonly says: string;
}

/** A reason. */
export interface Finding extends Statement {
  readonly kind: string;
  /** What is most likely behind it, further within. */
  readonly cause?: Statement;
}

/** More reasons than these help nobody. */
const FINDINGS_MAX = 100;
/** About a second's work. */
const STEPS_MAX = 500_000;
const DEPTH_MAX = 1000;

/** What a lenient comparison lets pass, as producers and consumers know the properties that they mean. */
const LENIENT = new Set([
  "ADDITIONAL_PROPERTIES_NARROWED",
  "ADDITIONAL_PROPERTIES_REMOVED",
  "UNEVALUATED_PROPERTIES_NARROWED",
  "UNEVALUATED_PROPERTIES_REMOVED",
  "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
  "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
  "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
  "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
  "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
]);

/** Comparing takes too long. */
export class TooComplexError extends Error {
  override name = "TooComplexError";
}

type Pairs = Map<SchemaNode, Map<SchemaNode, readonly Finding[]>>;

const NONE: readonly Finding[] = [];

/** What all passes share. */
interface Work {
  steps: number;
  readonly identities: Identities;
}

/** One pass over two schemas. */
export class Comparison {
  readonly #known: Pairs = new Map();
  readonly #underWay = new Map<SchemaNode, Set<SchemaNode>>();
  #depth = 0;
  /** Whether a pair was taken for compatible that was still being compared. */
  wasOptimistic = false;

  constructor(
    readonly policy: CompatibilityPolicy,
    /** Reasons from the pass before, for pairs within themselves. */
    readonly before: Pairs,
    readonly work: Work,
  ) {}

  get identities(): Identities {
    return this.work.identities;
  }

  /** Why `update` does not take what `original` does. */
  compare(original: SchemaNode, update: SchemaNode): readonly Finding[] {
    [original, update] = [targetOf(original), targetOf(update)];
    const known = this.#known.get(original)?.get(update);
    if (known !== undefined) return known;
    this.step();
    const underWay = getOrAdd(this.#underWay, original, () => new Set<SchemaNode>());
    if (underWay.has(update)) {
      const found = this.before.get(original)?.get(update);
      if (found !== undefined) return found;
      this.wasOptimistic = true;
      return NONE;
    }
    if (++this.#depth > DEPTH_MAX) throw new TooComplexError("they are nested too deep");
    underWay.add(update);
    const found = this.#compareKinds(original, update).slice(0, FINDINGS_MAX);
    underWay.delete(update);
    this.#depth--;
    getOrAdd(this.#known, original, () => new Map()).set(update, found);
    return found;
  }

  takes(original: SchemaNode, update: SchemaNode): boolean {
    return !isOtherCase(targetOf(original), targetOf(update)) &&
      this.compare(original, update).length === 0;
  }

  /** Counts a piece of work. Throws `TooComplexError` past the limit. */
  step(): void {
    if (++this.work.steps > STEPS_MAX) {
      throw new TooComplexError("their alternatives have too many combinations");
    }
  }

  /** A reason, unless the policy lets it pass. */
  finding(kind: string, path: string, says: string): readonly Finding[] {
    return this.policy === "LENIENT" && LENIENT.has(kind) ? NONE : [{ kind, path, says }];
  }

  /** The pairs with reasons, and how many they are. */
  incompatible(): { pairs: Pairs; count: number } {
    const pairs: Pairs = new Map();
    let count = 0;
    for (const [original, updates] of this.#known) {
      const found = [...updates].filter(([, findings]) => findings.length > 0);
      if (found.length > 0) pairs.set(original, new Map(found));
      count += found.length;
    }
    return { pairs, count };
  }

  #compareKinds(original: SchemaNode, update: SchemaNode): readonly Finding[] {
    if (update.kind === "combined" && original.kind !== "combined") {
      const isChoice = update.criterion !== "allOf" || update.parts.length === 1;
      if (isChoice && update.parts.some((part) => this.takes(original, part))) return NONE;
    } else if (original.kind === "combined" && update.kind !== "combined") {
      const isProduct = original.criterion === "allOf" || original.parts.length === 1;
      if (isProduct && original.parts.some((part) => this.takes(part, update))) return NONE;
    }
    if (original.kind === "never" || update.kind === "any") return NONE;
    if (original.kind !== update.kind) {
      if (original.isConnectBytes && update.isConnectBytes) return NONE;
      const [before, after] = [typeNameOf(original), typeNameOf(update)];
      return this.finding(
        "TYPE_CHANGED",
        "",
        `is ${before} in the %writer schema, and ${after} in the %reader one`,
      );
    }
    switch (original.kind) {
      case "string":
        return compareStrings(this, original, update as typeof original);
      case "number":
        return compareNumbers(this, original, update as typeof original);
      case "object":
        return compareObjects(this, original, update as typeof original);
      case "array":
        return compareArrays(this, original, update as typeof original);
      case "enum":
        return compareEnums(this, original, update as typeof original);
      case "combined":
        return compareCombined(this, original, update as CombinedNode);
      case "const": {
        if (original.value === (update as typeof original).value) return NONE;
        return this.finding("ENUM_ARRAY_CHANGED", "const", "is another value");
      }
      case "not": {
        // What is forbidden may only become less.
        if (this.takes((update as typeof original).not, original.not)) return NONE;
        return this.finding(
          "NOT_TYPE_EXTENDED",
          "not",
          "forbids more in the %reader schema than in the %writer one",
        );
      }
      default:
        return NONE;
    }
  }
}

function getOrAdd<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, value = make());
  return value;
}

/** What a chain of references leads to. One that leads back to itself says nothing. */
function targetOf(node: SchemaNode): SchemaNode {
  const seen = new Set<SchemaNode>();
  while (node.kind === "reference" && node.target !== undefined && !seen.has(node)) {
    seen.add(node);
    node = node.target;
  }
  return node;
}

/** Whether two alternatives are told apart by a property with a fixed value, which spares comparing the rest. */
function isOtherCase(original: SchemaNode, update: SchemaNode): boolean {
  if (original.kind !== "object" || update.kind !== "object") return false;
  for (const [name, before] of original.properties) {
    const after = before.kind === "const" ? update.properties.get(name) : undefined;
    if (before.kind === "const" && after?.kind === "const" && before.value !== after.value) {
      return true;
    }
  }
  return false;
}

function typeNameOf(node: SchemaNode): string {
  switch (node.kind) {
    case "any":
      return "anything";
    case "never":
      return "nothing at all";
    case "number":
      return node.isInteger ? "an integer" : "a number";
    case "combined":
      return `a choice of ${node.criterion}`.replace("a choice of allOf", "all of several schemas");
    case "object":
    case "array":
    case "enum":
      return `an ${node.kind}`;
    case "conditional":
      return "a condition (if)";
    case "not":
      return "all but something (not)";
    case "null":
      return "null";
    case "const":
      return "one value (const)";
    default:
      return `a ${node.kind}`;
  }
}

/** Moves findings below a step of their path. */
export function below(step: string, findings: readonly Finding[]): readonly Finding[] {
  const move = <T extends Statement>(statement: T): T => {
    return { ...statement, path: statement.path === "" ? step : `${step}/${statement.path}` };
  };
  return findings.map(({ cause, ...finding }) => {
    return { ...move(finding), ...cause === undefined ? {} : { cause: move(cause) } };
  });
}

/**
 * Why `update` does not take what `original` does. Schemas may contain themselves: a pair that is met again
 * is taken for compatible, and where that proves wrong, all is compared again with that knowledge.
 */
export function compareNodes(
  original: SchemaNode,
  update: SchemaNode,
  policy: CompatibilityPolicy,
): readonly Finding[] {
  const work = { steps: 0, identities: new Identities() };
  let known: Pairs = new Map();
  let count = 0;
  while (true) {
    const pass = new Comparison(policy, known, work);
    const findings = pass.compare(original, update);
    const incompatible = pass.incompatible();
    if (!pass.wasOptimistic || incompatible.count <= count) return findings;
    ({ pairs: known, count } = incompatible);
  }
}
