/** The parts of Kafka Connect's responses that the commands use. Loose objects are printed whole by `--json`. */
import { z } from "zod";

const state = {
  state: z.string(),
  worker_id: z.string().nullish(),
  trace: z.string().nullish(),
};

/** Only Takhin reports problems and activity. */
const problems = z.array(
  z.looseObject({ table: z.string().nullable(), cause: z.string(), remedy: z.string() }),
).optional();
const activity = z.string().optional();

export const Status = z.looseObject({
  name: z.string(),
  type: z.string().nullish(),
  connector: z.looseObject(state),
  tasks: z.array(z.looseObject({ id: z.number(), ...state, problems, activity })),
});
export type Status = z.infer<typeof Status>;

/** Only Takhin reports progress. */
export const Progress = z.looseObject({
  id: z.number(),
  phase: z.string().nullable(),
  records_read: z.number(),
  records_written: z.number(),
  records_filtered: z.number(),
  records_skipped: z.number(),
  dead_letters: z.number(),
  lag_records: z.number().nullable(),
  lag_bytes: z.number().nullable(),
  lag_ms: z.number().nullable(),
  retained_bytes: z.number().nullable(),
  restarts: z.number(),
  last_error: z.string().nullable(),
});
export type Progress = z.infer<typeof Progress>;

export const Expanded = z.record(
  z.string(),
  z.object({ status: Status.optional(), progress: z.array(Progress).optional() }),
);

export const Snapshot = z.looseObject({
  id: z.string(),
  tables: z.array(z.string()),
  state: z.string(),
  error: z.string().optional(),
});
export type Snapshot = z.infer<typeof Snapshot>;

export const Snapshots = z.object({ snapshots: z.array(Snapshot) });

export const Dismissal = z.object({ problems: problems.unwrap() });

export const Names = z.array(z.string());

export const Root = z.object({ commit: z.string() });

export const StoredConfig = z.record(z.string(), z.string().nullable());

export const Topics = z.record(z.string(), z.object({ topics: z.array(z.string()) }));

const Fields = z.record(z.string(), z.unknown()).nullable();

export const Offsets = z.object({
  offsets: z.array(z.object({ partition: Fields, offset: Fields })),
});
export type Offsets = z.infer<typeof Offsets>;

export const Message = z.object({ message: z.string() });

export const Plugins = z.array(
  z.looseObject({ class: z.string(), type: z.string(), version: z.string().nullish() }),
);

export const Keys = z.array(z.looseObject({
  name: z.string(),
  type: z.string(),
  required: z.boolean(),
  default_value: z.string().nullish(),
  documentation: z.string().nullish(),
}));

export const Validation = z.object({
  configs: z.array(z.object({
    value: z.object({
      name: z.string(),
      errors: z.array(z.string()),
      warnings: z.array(z.string()).optional(),
    }).nullable(),
  })),
});
