/** Rejects a row by its announced size, because a worker that runs out of memory cannot name the table. */
import { getHeapStatistics } from "node:v8";
import { type TaskProblem, TaskProblemError } from "../../../data/task_problem.ts";
import { readBytes } from "../copy_splitter.ts";
import type { CopyFilter } from "../copy_stream.ts";
import type { SourceConfig } from "./config/source_config.ts";

/** V8 cannot create a longer string. */
const STRING_LENGTH_MAX = 0x1fffffe8;
/** The heap is half of a worker's memory, and a row is copied about eight times on its way to Kafka. */
const ROWS_PER_HEAP = 4;

/** Applies to the captured values as text, in which `bytea` has twice its size. */
export const ROW_BYTES_MAX: number = Math.min(
  STRING_LENGTH_MAX,
  Math.floor(getHeapStatistics().heap_size_limit / ROWS_PER_HEAP),
);

export interface OversizedRow {
  readonly table: string;
  /** The column with the largest value, or null if it is unknown. */
  readonly column: string | null;
  readonly bytes: number;
}

function exclusion(config: SourceConfig, { table, column }: OversizedRow): string {
  const subject = column === null ? "the large column" : `the column ${column}`;
  if (config["column.include.list"].length > 0) return `Remove ${subject} from column.include.list`;
  if (column === null) return `Add ${subject} to column.exclude.list`;
  const pattern = `${table}.${column}`.replace(/[\\^$*+?()[\]{}|,]/g, "\\$&");
  const patterns = [...config["column.exclude.list"].map(({ source }) => source), pattern];
  return `To continue without ${subject}, set \`column.exclude.list=${patterns.join(",")}\``;
}

export function oversizedRowProblem(config: SourceConfig, row: OversizedRow): TaskProblem {
  const alternative = row.bytes > STRING_LENGTH_MAX
    ? ""
    : ` Alternatively, raise takhin.connect.worker.memory.bytes to ${2 * ROWS_PER_HEAP} times ` +
      "the row's size, and let producer.override.max.request.size and the topic's " +
      "max.message.bytes allow its record.";
  return {
    code: "row_too_large",
    table: row.table,
    cause: `A row has at least ${row.bytes} bytes as text, and the limit is ${ROW_BYTES_MAX}`,
    remedy: `${exclusion(config, row)}.${alternative}`,
  };
}

/** Applies the limit to the lines of a table's `COPY`. */
export function snapshotRowLimit(config: SourceConfig, table: string): CopyFilter {
  return {
    *assemble(bytes: number) {
      if (bytes <= ROW_BYTES_MAX) return [yield* readBytes(bytes)];
      throw new TaskProblemError(oversizedRowProblem(config, { table, column: null, bytes }));
    },
  };
}
