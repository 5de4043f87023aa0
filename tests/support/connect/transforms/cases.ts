/** Generates a config and records from a seed. The cases avoid the documented differences from Java. */
import { DEBEZIUM_CASES } from "./debezium_cases.ts";
import { KAFKA_CASES } from "./kafka_cases.ts";
import { PATTERN_CASES } from "./pattern_cases.ts";
import { RandomData, type TransformCase } from "./random_data.ts";

const GENERATORS = [...KAFKA_CASES, ...PATTERN_CASES, ...DEBEZIUM_CASES];

export function caseOf(seed: number): TransformCase {
  return GENERATORS[seed % GENERATORS.length](new RandomData(seed));
}
