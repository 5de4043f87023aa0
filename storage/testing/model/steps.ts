/** The random steps that are applied to a node and its logs, and their weights. */
import { fc } from "../../../lib/testing/fast_check.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import type { LogConfig } from "../../log/log_config.ts";
import { DELETE_RETENTION_MS, PRODUCER_EXPIRATION_MS } from "./model_log.ts";

/** A position from 0 to 1 within a range that is known only when the step runs. */
type Fraction = number;

/** A record to write: its key, or null for none, and whether it is a tombstone. */
export type Write = readonly [key: number | null, isTombstone: boolean];

/** The range from which a truncation offset is chosen. "deleted" is below the log start offset. */
export type TruncationRange =
  | "uncommitted"
  | "anywhere"
  | "the last batches"
  | "in a batch"
  | "deleted";

/** A step that applies to one log. */
export type LogStep =
  | {
    do: "append";
    writes: readonly Write[];
    /** The timestamp difference between consecutive records. May be negative. */
    spreadMs: number;
    size: number;
    codec: CompressionId;
    endIteration: boolean;
  }
  | { do: "produce"; producer: number; writes: readonly Write[]; endIteration: boolean }
  | { do: "retry"; producer: number; back: number }
  | { do: "skip a sequence number"; producer: number }
  | { do: "bump a producer's epoch"; producer: number }
  | { do: "fence a producer"; producer: number }
  | { do: "raise the high watermark"; to: Fraction }
  | { do: "sync" }
  | { do: "read"; from: Fraction; bytesMax: number; upper: Fraction; minOneBatch: boolean }
  | { do: "find by timestamp"; at: Fraction; deltaMs: number }
  | { do: "find the max timestamp" }
  | { do: "truncate"; to: Fraction; where: TruncationRange }
  | { do: "truncate fully"; ahead: number }
  | { do: "delete records"; before: Fraction }
  | { do: "enforce retention" }
  | { do: "expire producers" }
  | { do: "start a leader epoch"; announce: boolean }
  | { do: "configure"; change: Partial<LogConfig> }
  | { do: "recreate" };

/** A step that applies to the whole node. */
export type NodeStep =
  | { do: "end the iteration" }
  | { do: "pass time"; ms: number }
  | {
    do: "clean";
    keysMax: number;
    isSlow: boolean;
    /** Whether to first advance the high watermark past all flushed records. */
    commit: boolean;
  }
  | { do: "end cleaning" }
  | { do: "checkpoint"; which: "recovery points" | "log starts" | "high watermarks" }
  | { do: "slow down the disk" }
  | { do: "speed up the disk" }
  | { do: "restart" }
  | { do: "kill" }
  | { do: "lose power"; seed: number };

/** A step during which the node crashes or loses power, just before file operation number `at`. */
export interface Interruption {
  readonly do: "interrupt";
  readonly step: SimpleStep;
  readonly at: number;
  /** Whether `at` counts only renames. */
  readonly renaming: boolean;
  /** Null for a process crash without a power failure. */
  readonly powerSeed: number | null;
}

export type SimpleStep = (LogStep & { readonly log: number }) | NodeStep;
export type Step = SimpleStep | Interruption;

const fraction = fc.nat({ max: 100 }).map((percent) => percent / 100);
const producer = fc.nat({ max: 2 });

const write = fc.tuple(fc.nat({ max: 9 }), fc.nat({ max: 3 }).map((n) => n === 0));
const writes = fc.array(write, { minLength: 1, maxLength: 4 });
const writesWithoutKeys = fc.array(
  fc.tuple(fc.option(fc.nat({ max: 9 })), fc.constant(false)),
  { minLength: 1, maxLength: 4 },
);

const mostly = fc.nat({ max: 3 }).map((n) => n > 0);
const seldom = mostly.map((is) => !is);

const configChange: fc.Arbitrary<Partial<LogConfig>> = fc.oneof(
  fc.constantFrom(
    { compact: false, delete: true },
    { compact: true, delete: false },
    { compact: true, delete: true },
  ),
  fc.record({ segmentBytes: fc.constantFrom(600, 900, 2000) }),
  fc.record({ indexIntervalBytes: fc.constantFrom(0, 150, 400) }),
  fc.record({ segmentIndexBytes: fc.constantFrom(96, 10_000) }),
  fc.record({ segmentMs: fc.constantFrom(5000, 60_000) }),
  fc.record({
    retentionMs: fc.constantFrom(15_000, 100_000, -1, -1),
    retentionBytes: fc.constantFrom(1500, 4000, -1, -1),
  }),
  fc.record({
    flushMessages: fc.constantFrom(1, 5, Infinity),
    flushMs: fc.constantFrom(2000, Infinity),
  }),
  fc.record({ compressionType: fc.constantFrom("producer", "uncompressed", "lz4") }),
  fc.record({ logAppendTime: fc.boolean() }),
  fc.record({ minCompactionLagMs: fc.constantFrom(0, 8000) }),
);

/** The initial config of each log. */
export const startConfig: fc.Arbitrary<Partial<LogConfig>> = fc.record({
  policy: fc.constantFrom("delete", "compact", "both"),
  segmentBytes: fc.constantFrom(600, 900, 2000),
  indexIntervalBytes: fc.constantFrom(0, 150, 400),
  segmentIndexBytes: fc.constantFrom(96, 10_000),
  retentionMs: fc.constantFrom(15_000, 100_000, -1, -1),
  retentionBytes: fc.constantFrom(1500, 4000, -1, -1),
  flushMessages: fc.constantFrom(1, 5, Infinity),
  logAppendTime: fc.nat({ max: 4 }).map((n) => n === 0),
}).map(({ policy, ...config }) => ({
  ...config,
  compact: policy !== "delete",
  delete: policy !== "compact",
  segmentMs: 60_000,
  minCleanableDirtyRatio: 0,
  deleteRetentionMs: DELETE_RETENTION_MS,
  producerIdExpirationMs: PRODUCER_EXPIRATION_MS,
  fileDeleteDelayMs: 3000,
}));

/** The weight and field arbitraries of each kind of step. */
type Weights<S extends { do: string }> = {
  readonly [D in S["do"]]: readonly [
    weight: number,
    fields: { [F in Exclude<keyof Extract<S, { do: D }>, "do">]: fc.Arbitrary<unknown> },
  ];
};

const logSteps: Weights<LogStep> = {
  append: [60, {
    writes: fc.oneof({ weight: 9, arbitrary: writes }, { weight: 1, arbitrary: writesWithoutKeys }),
    spreadMs: fc.integer({ min: -2000, max: 2000 }),
    size: fc.nat({ max: 60 }),
    codec: fc.constantFrom(0, 0, 0, 1, 2, 3, 4),
    endIteration: mostly,
  }],
  produce: [7, { producer, writes, endIteration: mostly }],
  retry: [4, { producer, back: fc.nat({ max: 6 }) }],
  "skip a sequence number": [1, { producer }],
  "bump a producer's epoch": [1, { producer }],
  "fence a producer": [1, { producer }],
  "raise the high watermark": [14, { to: fc.oneof(fc.constant(1), fraction) }],
  sync: [3, {}],
  read: [5, {
    from: fraction,
    bytesMax: fc.nat({ max: 1500 }),
    upper: fraction,
    minOneBatch: fc.boolean(),
  }],
  "find by timestamp": [4, { at: fraction, deltaMs: fc.integer({ min: -1, max: 1 }) }],
  "find the max timestamp": [2, {}],
  truncate: [4, {
    to: fraction,
    where: fc.oneof(
      { weight: 5, arbitrary: fc.constant("uncommitted") },
      { weight: 4, arbitrary: fc.constant("the last batches") },
      { weight: 3, arbitrary: fc.constantFrom("anywhere", "in a batch", "deleted") },
    ),
  }],
  "truncate fully": [1, { ahead: fc.integer({ min: -60, max: 30 }) }],
  "delete records": [2, { before: fraction }],
  "enforce retention": [3, {}],
  "expire producers": [1, {}],
  "start a leader epoch": [3, { announce: fc.boolean() }],
  configure: [4, { change: configChange }],
  recreate: [1, {}],
};

const cleanFields = { keysMax: fc.constantFrom(1, 3, 100, 100), isSlow: seldom, commit: mostly };

const nodeSteps: Weights<NodeStep> = {
  "end the iteration": [2, {}],
  "pass time": [8, { ms: fc.constantFrom(1, 1000, 1000, 4000, 4000, 12_000, 62_000, 310_000) }],
  clean: [16, cleanFields],
  "end cleaning": [3, {}],
  checkpoint: [4, { which: fc.constantFrom("recovery points", "log starts", "high watermarks") }],
  "slow down the disk": [2, {}],
  "speed up the disk": [2, {}],
  restart: [2, {}],
  kill: [2, {}],
  "lose power": [2, { seed: fc.nat() }],
};

function arbitrariesOf<S extends { do: string }>(
  weights: Weights<S>,
  more: Record<string, fc.Arbitrary<unknown>>,
): fc.WeightedArbitrary<S>[] {
  const entries = Object.entries<readonly [number, Record<string, fc.Arbitrary<unknown>>]>(weights);
  return entries.map(([name, [weight, fields]]) => ({
    weight,
    arbitrary: fc.record({ do: fc.constant(name), ...fields, ...more }) as fc.Arbitrary<
      unknown
    > as fc.Arbitrary<S>,
  }));
}

/** The number of logs on the node. */
export const LOGS = 2;

const clean: fc.Arbitrary<SimpleStep> = fc.record({
  do: fc.constant("clean" as const),
  ...cleanFields,
});

const simple: fc.WeightedArbitrary<SimpleStep>[] = [
  ...arbitrariesOf<LogStep & { log: number }>(
    logSteps as Weights<LogStep & { log: number }>,
    { log: fc.nat({ max: LOGS - 1 }) },
  ),
  ...arbitrariesOf(nodeSteps, {}),
];

/**
 * Steps that do too little file I/O to be worth interrupting, or whose output is rebuilt anyway.
 */
const UNINTERRUPTED: ReadonlySet<string> = new Set<SimpleStep["do"]>([
  "retry",
  "skip a sequence number",
  "bump a producer's epoch",
  "fence a producer",
  "raise the high watermark",
  "read",
  "find by timestamp",
  "find the max timestamp",
  "expire producers",
  "start a leader epoch",
  "configure",
  "slow down the disk",
]);

const interruption: fc.Arbitrary<Interruption> = fc.record({
  do: fc.constant("interrupt" as const),
  step: fc.oneof(
    { weight: 3, arbitrary: fc.oneof(...simple).filter((step) => !UNINTERRUPTED.has(step.do)) },
    { weight: 1, arbitrary: clean },
  ),
  at: fc.oneof(fc.nat({ max: 2 }), fc.nat({ max: 2 }), fc.nat({ max: 12 }), fc.nat({ max: 60 })),
  renaming: fc.boolean(),
  powerSeed: fc.option(fc.nat()),
});

/** One step, at random. */
export const step: fc.Arbitrary<Step> = fc.oneof(
  ...simple,
  { weight: 14, arbitrary: interruption },
);
