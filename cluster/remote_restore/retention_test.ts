import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { entry } from "../../storage/testing/manifest_entries.ts";
import { recoveryOf } from "../testing/recoveries.ts";
import { limitsToLift, retainedUnitsOf, type UnrecordedTopic } from "./retention.ts";

Deno.test("retainedUnitsOf: an object's time is its timestamp, or else its upload time", () => {
  const entries = [0, -1, 20].map((maxTimestamp, i) => ({
    ...entry(i, i + 1),
    maxTimestamp,
    uploadedMs: 50,
  }));
  const units = retainedUnitsOf(recoveryOf([{ ...entries[0], logBytes: 0 }, ...entries]));
  assertEquals(units, [0, 50, 20].map((newestMs) => ({ newestMs, bytes: 10 })));
});

interface LiftCase {
  readonly reason: string;
  readonly facts: Partial<UnrecordedTopic>;
  /** The keys that the broker's config file sets. */
  readonly file: string[];
  /** The keys that are set as dynamic broker configs. */
  readonly dynamic?: string[];
  readonly lifted: string[];
}

Deno.test("limitsToLift: a limit that the old cluster may not have had deletes nothing", () => {
  const MS = "retention.ms";
  const BYTES = "retention.bytes";
  const LIMITS = ["log.retention.hours", "log.retention.bytes"];
  const set = (...keys: string[]) => new Map(keys.map((key) => [key, "1"]));
  const cases: LiftCase[] = [
    { reason: "only Kafka's default applies", facts: {}, file: [], lifted: [MS] },
    { reason: "the configured limits delete nothing yet", facts: {}, file: LIMITS, lifted: [] },
    { reason: "the default would delete", facts: { wouldExpire: true }, file: [], lifted: [MS] },
    {
      reason: "the configured limits would delete",
      facts: { wouldExpire: true },
      file: LIMITS,
      lifted: [MS, BYTES],
    },
    {
      reason: "a topic override is kept",
      facts: { wouldExpire: true, overrides: set(MS) },
      file: LIMITS,
      lifted: [BYTES],
    },
    {
      reason: "a dynamic broker config is kept",
      facts: { wouldExpire: true },
      file: LIMITS,
      dynamic: ["log.retention.bytes"],
      lifted: [MS],
    },
    {
      reason: "a compacted topic inherits its cleanup policy",
      facts: { wasCompacted: true },
      file: [...LIMITS, "log.cleanup.policy"],
      lifted: [MS, BYTES],
    },
    {
      reason: "a compacted topic overrides its cleanup policy",
      facts: { wasCompacted: true, overrides: set("cleanup.policy") },
      file: LIMITS,
      lifted: [],
    },
  ];
  for (const { reason, facts, file, dynamic = [], lifted } of cases) {
    const config = new BrokerConfig(set(...file));
    config.setDynamic(set(...dynamic), set());
    const topic = { overrides: set(), wouldExpire: false, wasCompacted: false, ...facts };
    assertEquals(
      Object.entries(limitsToLift(topic, config)),
      lifted.map((key) => [key, null]),
      reason,
    );
  }
});
