/** Confluent Schema Registry's description of each JSON Schema incompatibility, which users search for. */

/** The first pattern that matches the kind of a finding applies. */
const SUMMARIES: readonly (readonly [kind: RegExp, summary: (path: string) => string])[] = [
  [
    /_ADDED_TO_OPEN_/,
    (path) =>
      "The %reader schema has an open content model and has a property or item at path " +
      `'${path}' which is missing in the %writer schema`,
  ],
  [
    /_ADDED_TO_UNOPEN_/,
    (path) =>
      "The %reader schema has an unopen content model and has a required property at path " +
      `'${path}' which is missing in the %writer schema`,
  ],
  [
    /_REMOVED_FROM_CLOSED_/,
    (path) =>
      "The %reader schema has a closed content model and is missing a property or item " +
      `present at path '${path}' in the %writer schema`,
  ],
  [
    /_REMOVED_NOT_COVERED_/,
    (path) =>
      `A property or item is missing in the %reader schema but present at path '${path}' in ` +
      "the %writer schema and is not covered by its partially open content model",
  ],
  [
    /_ADDED_NOT_COVERED_/,
    (path) =>
      `The %reader schema has a property or item at path '${path}' which is missing in the ` +
      "%writer schema and is not covered by its partially open content model",
  ],
  [
    /^(TYPE_|COMBINED_|ENUM_ARRAY_CHANGED)/,
    (path) =>
      `A type at path '${path}' is different between the %reader schema and the %writer ` +
      "schema",
  ],
  [
    /_(INCREASED|EXPANDED)$/,
    (path) =>
      `The value at path '${path}' in the %reader schema is more than its value in the ` +
      "%writer schema",
  ],
  [
    /_DECREASED$/,
    (path) =>
      `The value at path '${path}' in the %reader schema is less than its value in the ` +
      "%writer schema",
  ],
  [
    /_CHANGED$/,
    (path) => `The value at path '${path}' is different between the %reader and %writer schema`,
  ],
  [
    /_NARROWED$/,
    (path) =>
      `An array or combined type at path '${path}' has fewer elements in the %reader schema ` +
      "than the %writer schema",
  ],
  [
    /_EXTENDED$/,
    (path) =>
      `An array or combined type at path '${path}' has more elements in the %reader schema ` +
      "than the %writer schema",
  ],
];

export function summaryOf(kind: string, path: string): string {
  const summary = SUMMARIES.find(([pattern]) => pattern.test(kind))?.[1];
  // All other kinds add a keyword, or set it to false.
  return summary?.(path) ??
    `The keyword at path '${path}' in the %reader schema is not present in the %writer schema`;
}
