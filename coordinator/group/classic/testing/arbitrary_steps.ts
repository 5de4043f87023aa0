/** Generates random clients and random steps for the classic group model. */
import { fc } from "../../../../lib/testing/fast_check.ts";
import type { ClientTraits } from "./model_client.ts";
import { GroupModel, type Step } from "./group_model.ts";

const clientIndex = fc.nat({ max: 4 });

function step(weight: number, ...names: Exclude<Step["do"], "advance time">[]) {
  return { weight, arbitrary: fc.record({ do: fc.constantFrom(...names), clientIndex }) };
}

const steps: fc.Arbitrary<Step> = fc.oneof(
  step(30, "next"),
  step(6, "join", "sync", "heartbeat", "commit offsets"),
  step(2, "leave", "crash", "change metadata", "fall behind"),
  step(3, "start"),
  step(1, "remove instance", "delete group"),
  step(3, "hold commits", "commit", "commit"),
  step(1, "reject records", "commit late"),
  step(1, "crash coordinator", "move coordinator"),
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constant("advance time" as const),
      clientIndex,
      ms: fc.oneof(fc.constantFrom(1000, 3000, 3000, 9000), fc.nat({ max: 70_000 })),
    }),
  },
);

const protocols = fc.constantFrom(
  ["range"],
  ["range", "sticky"],
  ["sticky", "range"],
  ["range", "roundrobin", "sticky"],
);

/** Generates clients that all support `range`. Several may share an instance ID. */
const traits = (rebalanceTimeoutMs: number): fc.Arbitrary<ClientTraits[]> =>
  fc.tuple(...[0, 1, 2, 3, 4].map((i) =>
    fc.record({
      instanceId: i < 3 ? fc.constantFrom(null, "one", "two") : fc.constant(null),
      version: fc.constantFrom(3, 8, 9),
      protocols,
      sessionTimeoutMs: fc.constantFrom(10_000, 30_000),
      rebalanceTimeoutMs: fc.constant(rebalanceTimeoutMs),
      isLazy: fc.constantFrom(false, false, true),
    })
  ));

/** The property that invariants hold after every random step and the group eventually converges. */
export function classicGroupProperty(counts?: Map<string, number>) {
  return fc.property(
    fc.constantFrom(5000, 60_000).chain(traits),
    fc.constantFrom(3, 5),
    fc.nat(),
    fc.array(steps, { minLength: 10, maxLength: 120, size: "max" }),
    (clients, sizeMax, seed, sequence) => {
      const model = new GroupModel(clients, sizeMax, seed, counts);
      for (const each of sequence) model.run(each);
      model.settle();
    },
  );
}
