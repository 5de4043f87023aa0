/** At full size or with `QUEUE_MODEL_RUNS`, histories are longer and have the default backoff. `QUEUE_MODEL_SEED` selects the first. */
import { systemRandom } from "../../../lib/random.ts";
import { IS_FULL_SIZE, seedsOf } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { ReservedPorts } from "../../../server/local_cluster/free_ports.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { generateJobs, runModel } from "./queue_model.ts";

const SEEDS = seedsOf("QUEUE_MODEL", 1);
const IS_LONG = IS_FULL_SIZE || Deno.env.has("QUEUE_MODEL_RUNS");

/** A crashed member keeps its partitions until its session times out. */
const CONFIGS = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.share.assignment.interval.ms": "0",
  "group.share.min.heartbeat.interval.ms": "500",
  "group.share.heartbeat.interval.ms": "500",
  "group.share.min.session.timeout.ms": "3000",
  "group.share.session.timeout.ms": "3000",
};

for (const seed of SEEDS) {
  Deno.test(`queue model: exactly the failing jobs become dead letters, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    using ports = ReservedPorts.find([0], systemRandom);
    const bootstrapServers = `127.0.0.1:${ports.first}`;
    await using node = await TestBroker.start({
      ...CONFIGS,
      listeners: `PLAINTEXT://${bootstrapServers}`,
    });
    await runModel({
      bootstrapServers,
      topic: "jobs",
      setup: IS_LONG ? { partitions: 1 + random.below(3) } : { backoffMs: 20 },
      jobs: generateJobs(random, IS_LONG ? 4 : 1),
      workers: IS_LONG ? 1 + random.below(3) : 1,
      faults: Array.from(
        { length: IS_LONG ? 5 : 2 },
        (_, i) => () => node.restart({ crash: i % 2 === 0 }),
      ),
    });
  });
}
