import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { assignPartitions, STRATEGIES } from "./assignors.ts";

Deno.test("assignPartitions() spreads each topic evenly over exactly its subscribers", () => {
  const subscriptions = [["a"], ["b"], ["a", "b"]];
  for (const strategy of STRATEGIES) {
    for (let n = 0; n < 27 * 8; n++) {
      const members = new Map(
        [1, 3, 9].map((unit) => [`m${unit}`, { topics: subscriptions[Math.floor(n / unit) % 3] }]),
      );
      const topics = new Map([["a", { partitionCount: n % 8 }], ["b", { partitionCount: 5 }]]);
      const result = assignPartitions(strategy, members, topics);
      for (const [topic, { partitionCount }] of topics) {
        const shares = [...members].filter(([, { topics }]) => topics.includes(topic))
          .map(([id]) =>
            result.get(id)!.assignedPartitions.find((each) => each.topic === topic)?.partitions ??
              []
          );
        if (shares.length === 0) continue;
        assertEquals(shares.flat().sort(), [...Array(partitionCount).keys()]);
        assert(shares.every(({ length }) => Math.abs(length - partitionCount / shares.length) < 1));
      }
    }
  }
});
