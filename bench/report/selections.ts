/** The rows that the pages show. All others are only in `results.json`. */
import { DEBEZIUM, KAFKA, WITHOUT_FSYNC } from "../results.ts";

export interface Selection {
  readonly title: string;
  /** The column of the results to compare Takhin with, and its name on the page. */
  readonly reference?: { readonly column: string; readonly name: string };
  readonly omitsWinner?: true;
  /** A last column, which has Takhin with other settings. */
  readonly variant?: { readonly column: string; readonly name: string };
  readonly rows: readonly SelectedRow[];
}

export type SelectedRow = readonly [label: string, section: string, row: string];

export const APACHE_KAFKA = { column: KAFKA, name: "Kafka" };

const SECURED = "Three secured nodes";
const LATENCY = "Latency of three secured nodes";
const FAULTS = "Availability under faults";

/** The summary of `RESULTS.md`. A load in these rows must run for `HEADLINE_SECONDS` per round. */
export const HEADLINES: readonly Selection[] = [
  {
    title: "Three nodes with TLS, SASL and ACLs",
    reference: APACHE_KAFKA,
    rows: [
      ["Throughput, 1 kB records", SECURED, "bulk: records consumed"],
      ["CPU time for that load", SECURED, "bulk: CPU"],
      ["Memory under that load", SECURED, "bulk: resident memory"],
      ["p99 at 1,000 records/s", LATENCY, "1,000 records/s: p99"],
      ["p99 at 100,000 records/s", LATENCY, "100,000 records/s: p99"],
      ["p99 at 100,000 records/s, random partitions", SECURED, "100,000 records/s: p99"],
    ],
  },
  {
    title: "One plaintext node",
    reference: APACHE_KAFKA,
    rows: [
      ["Startup", "Startup", "10 partitions, empty: first Metadata response"],
      ["Idle memory", "Memory", "idle (VmRSS)"],
      ["Producing to 2,000 partitions", "Many topics", "produce to all"],
    ],
  },
  {
    title: "Three nodes during faults",
    reference: APACHE_KAFKA,
    // The rule for ties does not suit the shares of one long run.
    omitsWinner: true,
    rows: [
      ["Writes within 5 s", FAULTS, "writes within 5 s, default configs"],
      ["Writes within 2 s", FAULTS, "writes within 2 s, default configs"],
      ["Within 5 s, with `flush.messages=1`", FAULTS, "writes within 5 s, flush.messages=1"],
      [
        "Within 5 s, with librdkafka's default timeouts",
        FAULTS,
        "writes within 5 s, librdkafka's default timeouts",
      ],
      [
        "Within 5 s, with Java's default timeouts",
        FAULTS,
        "writes within 5 s, Java's default timeouts",
      ],
      ...["librdkafka producer", "Java producer", "librdkafka consumer"].map((
        client,
      ): SelectedRow => [
        `Leader cut off from its peers: one-partition ${client}, longest delay`,
        FAULTS,
        `one-partition ${client}: longest delay`,
      ]),
      [
        "Lost, including to retention after a clock step",
        FAULTS,
        "acknowledged records lost or unreadable",
      ],
    ],
  },
];

const extra = (title: string, reference: Selection["reference"], ...rows: string[]): Selection => ({
  title,
  reference,
  rows: rows.map((row) => [row, title, row]),
});

const DURABLE_ROWS = ["1 partition", "48 partitions", "2000 partitions"].flatMap((size) =>
  ["one record at a time", "bulk, 1 producer", "bulk, librdkafka"]
    .flatMap((load) => [`${size}, ${load}`, `${size}, ${load}: p99`])
);

const PAUSE_ROWS = [1, 2.5, 5].flatMap((seconds) =>
  ["active controller", "other node"].map((role) => `pause of ${seconds} s, ${role}`)
);

const FAILOVER_ROWS = ["no fault", ...PAUSE_ROWS, "kill, other node"]
  .flatMap((step) => [`${step}: leader moves`, `${step}: slowest write`]);

/** The tables of `EXTRAS.md`, one for each section. */
export const EXTRA_TABLES: readonly Selection[] = [
  {
    ...extra("Durable writes", APACHE_KAFKA, ...DURABLE_ROWS),
    variant: { column: WITHOUT_FSYNC, name: "Takhin without fsync" },
  },
  extra(
    "Slow disk: fsync",
    undefined,
    "1 partition",
    "48 partitions, no keys",
    "48 partitions, random keys",
    "2000 partitions, no keys",
    "2000 partitions, random keys",
  ),
  { ...extra("Failover with many partitions", APACHE_KAFKA, ...FAILOVER_ROWS), omitsWinner: true },
  extra(
    "Cost of replication and TLS",
    undefined,
    "1 replica, plaintext: CPU",
    "3 replicas, plaintext: CPU",
    "1 replica, TLS: CPU",
    "3 replicas, TLS: CPU",
  ),
  extra(
    "Kafka Connect",
    { column: DEBEZIUM, name: "Debezium" },
    "snapshot: rows",
    "streaming: rows",
    "streaming: CPU of both",
    "streaming: worker's peak memory",
  ),
  extra(
    "Stream processing",
    { column: KAFKA, name: "Kafka Streams" },
    "word count, default stores: per core",
    "word count, default stores: peak memory",
    "join, default stores: per core",
    "join, on disk: per core",
  ),
  extra(
    "Job queue",
    { column: "bullmq", name: "BullMQ" },
    "bulk, concurrency 1: jobs per CPU second",
    "bulk, concurrency 50: jobs per CPU second",
    "single jobs, concurrency 1: jobs per CPU second",
    "single jobs, concurrency 1: median latency",
  ),
];
