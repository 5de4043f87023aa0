import { EMPTY_IMAGE } from "../../../cluster/image/metadata_image.ts";
import type { GroupShard } from "../../../coordinator/group/group_shard.ts";
import type { VisitOffset } from "../../../coordinator/group/offsets/offset_table.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { GroupLags, readLags } from "./consumer_lag.ts";
import { TimeLags } from "./time_lags.ts";

Deno.test("consumer lag: an offset that has outlived its topic is not reported as unknown", () => {
  const shard = {
    groups: { all: [{ groupId: "g", memberCount: 0 }] },
    offsets: { visitGroup: (_: string, visit: VisitOffset) => visit("deleted", 0, 5, 0, 0) },
  } as unknown as GroupShard;
  const found = new GroupLags();
  const sources = { image: EMPTY_IMAGE, endsOf: () => undefined, times: new TimeLags(systemClock) };
  runToCompletion(
    readLags(shard, { ...sources, group: null, topic: null, withPartitions: true }, found),
  );
  assertEquals([found.groups.ids, found.sums.unknown], [["g"], []]);
});
