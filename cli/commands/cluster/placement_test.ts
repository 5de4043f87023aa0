import { assert, assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { evenLeaders } from "./leadership.ts";
import {
  drained,
  type PlacedPartition,
  PlacementError,
  type PlacementNode,
  rebalanced,
  replicated,
} from "./placement.ts";

interface Layout {
  readonly nodes: PlacementNode[];
  readonly partitions: PlacedPartition[];
}

/** Clusters of up to seven nodes in up to `racks` racks, with partitions anywhere on them. */
function layouts(racks: number): fc.Arbitrary<Layout> {
  return fc.integer({ min: 1, max: 7 }).chain((count) => {
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    const replicas = fc.shuffledSubarray(ids, { minLength: 1, maxLength: Math.min(count, 4) });
    return fc.record({
      nodes: fc.tuple(
        ...ids.map((id) =>
          fc.integer({ min: 1, max: racks }).map((rack) => ({ id, rack: `r${rack}` }))
        ),
      ),
      partitions: fc.array(replicas, { maxLength: 40 }).map((all) =>
        all.map((replicas, i) => ({ topic: `t${i % 3}`, partition: i, replicas }))
      ),
    });
  });
}

const nameOf = ({ topic, partition }: PlacedPartition) => `${topic}-${partition}`;

/** All partitions as they are after the changes. */
function after(partitions: readonly PlacedPartition[], changes: readonly PlacedPartition[]) {
  const changed = new Map(changes.map((each) => [nameOf(each), each]));
  return partitions.map((each) => changed.get(nameOf(each)) ?? each);
}

function countsBy(ids: readonly number[], nodes: readonly PlacementNode[]): number[] {
  return nodes.map(({ id }) => ids.filter((each) => each === id).length);
}

const loadsOf = (partitions: readonly PlacedPartition[], nodes: readonly PlacementNode[]) =>
  countsBy(partitions.flatMap(({ replicas }) => replicas), nodes);

const spread = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts);

function racksOf({ replicas }: PlacedPartition, nodes: readonly PlacementNode[]): number {
  return new Set(replicas.map((id) => nodes.find((node) => node.id === id)!.rack)).size;
}

function movesOf(before: readonly PlacedPartition[], now: readonly PlacedPartition[]): number {
  const news = now.map(({ replicas }, i) =>
    replicas.filter((id) => !before[i].replicas.includes(id)).length
  );
  return news.reduce((sum, count) => sum + count, 0);
}

/** No plan that evens out the nodes can do with fewer moves than this. */
function fewestMoves(loads: readonly number[]): number {
  const total = loads.reduce((sum, load) => sum + load, 0);
  const low = Math.floor(total / loads.length);
  const above = loads.reduce((sum, load) => sum + Math.max(0, load - low - 1), 0);
  const below = loads.reduce((sum, load) => sum + Math.max(0, low - load), 0);
  return Math.max(above, below);
}

Deno.test("placement: nodes of one rack have as many replicas as the others, with the fewest moves", () => {
  fc.assert(fc.property(layouts(1), ({ nodes, partitions }) => {
    const now = after(partitions, rebalanced(partitions, nodes));
    assert(spread(loadsOf(now, nodes)) <= 1);
    assertEquals(movesOf(partitions, now), fewestMoves(loadsOf(partitions, nodes)));
  }));
});

Deno.test("placement: partitions keep their replicas' number, and use all racks they can", () => {
  fc.assert(fc.property(layouts(4), ({ nodes, partitions }) => {
    const now = after(partitions, rebalanced(partitions, nodes));
    const rackCount = new Set(nodes.map(({ rack }) => rack)).size;
    for (const [i, partition] of now.entries()) {
      const { replicas } = partition;
      assertEquals(new Set(replicas).size, partitions[i].replicas.length);
      assertEquals(racksOf(partition, nodes), Math.min(rackCount, replicas.length));
    }
    assertEquals(rebalanced(now, nodes), [], "what is balanced stays as it is");
  }));
});

Deno.test("placement: what nodes have that take no part stays there", () => {
  fc.assert(fc.property(layouts(3), ({ nodes, partitions }) => {
    const [absent, ...present] = nodes;
    const now = after(partitions, rebalanced(partitions, present, [absent]));
    const has = ({ replicas }: PlacedPartition) => replicas.indexOf(absent.id);
    assertEquals(now.map(has), partitions.map(has));
  }));
});

Deno.test("placement: a drained node has nothing left, and nothing else moves", () => {
  fc.assert(fc.property(layouts(3), ({ nodes, partitions }) => {
    const [leaving, ...others] = nodes;
    const mayLeave = partitions.every(({ replicas }) => replicas.length <= others.length);
    if (!mayLeave) {
      assertThrows(() => drained(partitions, leaving.id, others), PlacementError, "too few nodes");
      return;
    }
    const now = after(partitions, drained(partitions, leaving.id, others));
    const [left] = loadsOf(partitions, nodes);
    assertEquals([loadsOf(now, nodes)[0], movesOf(partitions, now)], [0, left]);
  }));
});

Deno.test("placement: partitions get the replicas that they lack, and keep those that they have", () => {
  fc.assert(fc.property(layouts(3), ({ nodes, partitions }) => {
    const now = after(partitions, replicated(partitions, 3, nodes));
    for (const [i, { replicas }] of now.entries()) {
      const before = partitions[i].replicas;
      assertEquals(replicas.slice(0, before.length), before);
      assertEquals(new Set(replicas).size, Math.max(before.length, Math.min(3, nodes.length)));
    }
  }));
});

Deno.test("placement: no other choice of leaders is more even", () => {
  fc.assert(fc.property(layouts(1), ({ nodes, partitions }) => {
    const ids = nodes.map(({ id }) => id);
    const now = evenLeaders(partitions, ids);
    const most = Math.max(...countsBy(now.map(({ replicas }) => replicas[0]), nodes));
    for (const [i, { replicas }] of now.entries()) {
      assertEquals(replicas.toSorted(), partitions[i].replicas.toSorted());
    }
    // By Hall's theorem: some set of nodes has to lead all partitions that have replicas only there.
    let bound = 0;
    for (let set = 1; set < 1 << ids.length; set++) {
      const inSet = (id: number) => (set >> ids.indexOf(id) & 1) === 1;
      const own = partitions.filter(({ replicas }) => replicas.every(inSet)).length;
      bound = Math.max(bound, Math.ceil(own / ids.filter(inSet).length));
    }
    assertEquals(most, bound);
  }));
});

Deno.test("placement: only the leaders of chosen partitions change, and as few as needed", () => {
  const partitions = Array.from({ length: 6 }, (_, partition) => {
    return { topic: "t", partition, replicas: [1, 2, 3] };
  });
  const now = evenLeaders(partitions, [1, 2, 3]);
  assertEquals(now.filter(({ replicas }) => replicas[0] === 1).length, 2);
  assertEquals(evenLeaders(now, [1, 2, 3]), now);
  const last = evenLeaders(partitions, [1, 2, 3], ({ partition }) => partition === 5);
  assertEquals(last.map(({ replicas }) => replicas[0]), [1, 1, 1, 1, 1, 2]);
});
