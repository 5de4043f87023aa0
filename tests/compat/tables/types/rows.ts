/** Generates the records of a case, in batches that become separate files. */
import type { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import type { TypeCase } from "./cases.ts";
import {
  anySample,
  type Fields,
  type FieldType,
  integer,
  mapValues,
  NULL,
  pick,
  type Sample,
  struct,
} from "./field_types.ts";

export type SampleRow = Readonly<Record<string, Sample>>;

export interface Batch {
  readonly records: readonly string[];
  /** Excludes the misfits. It is the same for all batches of a case. */
  readonly rowCount: number;
}

export interface Dataset extends TypeCase {
  /** A row's index is its `id`. */
  readonly rows: readonly SampleRow[];
  readonly batches: readonly Batch[];
  readonly deadLetters: readonly { readonly field: string; readonly record: string }[];
}

/** Neither fills its last byte of bit-packed values. */
const SMALL_FILE_ROWS = 37;
const LARGE_FILE_ROWS = 3001;

/** As in DuckDB and Spark, NaN is the greatest number, and -0 equals 0. */
export function compare({ order: a }: Sample, { order: b }: Sample): number {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number(Number.isNaN(a)) - Number(Number.isNaN(b));
  return a! < b! ? -1 : a! > b! ? 1 : 0;
}

/** Gives files and row groups narrow bounds, so that readers skip some of them. */
function sorted(type: FieldType, count: number, random: SeededRandom): Sample[] {
  return Array.from({ length: count }, (_, i) => type.edges[i] ?? type.generate(random)).sort(
    compare,
  );
}

/** Returns five files: two sorted ones, a mixed one, one that suits a dictionary, and one of nulls. */
function smallColumn(type: FieldType, random: SeededRandom): Sample[] {
  const file = (generate: () => Sample) => Array.from({ length: SMALL_FILE_ROWS }, generate);
  const blank = type.schema.optional ? NULL : type.edges[0];
  return [
    ...sorted(type, 2 * SMALL_FILE_ROWS, random),
    ...file(() => anySample(type, random)),
    ...file(() => pick(random, [blank, ...type.edges])),
    ...file(() => blank),
  ];
}

function largeColumn(type: FieldType, random: SeededRandom): Sample[] {
  return sorted(type, LARGE_FILE_ROWS, random)
    .map((sample) => random.below(10) > 0 || type.edges.includes(sample) ? sample : NULL);
}

export function generateDataset(typeCase: TypeCase, random: SeededRandom): Dataset {
  const { fields, earlierFields, misfits = {}, isLarge, isSchemaless } = typeCase;
  const rowCount = isLarge ? LARGE_FILE_ROWS : SMALL_FILE_ROWS;
  const rows: SampleRow[] = [];
  const records: string[] = [];

  function encoderOf(version: Fields) {
    const { schema } = struct({ id: integer(32), ...version });
    return (row: SampleRow, overrides: object) => {
      const payload = { ...mapValues(row, ({ json }) => json), ...overrides };
      return JSON.stringify(isSchemaless ? payload : { schema, payload });
    };
  }

  for (const version of earlierFields ? [earlierFields, fields] : [fields]) {
    const encode = encoderOf(version);
    const columns = mapValues(
      version,
      (type) => (isLarge ? largeColumn : smallColumn)(type, random),
    );
    for (const i of Object.values(columns)[0].keys()) {
      const row = mapValues(columns, (samples) => samples[i]);
      records.push(encode(row, { id: rows.length }));
      rows.push(mapValues(fields, (_, name) => row[name] ?? NULL));
    }
  }
  const deadLetters = Object.entries(misfits).flatMap(([field, values]) =>
    values.map((value) => ({
      field,
      record: encoderOf(fields)(rows[0], { id: -1, [field]: value }),
    }))
  );
  const batches = Array.from(
    { length: rows.length / rowCount },
    () => ({ records: records.splice(0, rowCount), rowCount }),
  );
  // Between rows, a partly buffered misfit would corrupt the file.
  batches[0].records.splice(1, 0, ...deadLetters.map(({ record }) => record));
  return { ...typeCase, rows, batches, deadLetters };
}
