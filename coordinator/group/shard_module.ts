/** The code that the group coordinator needs only once it has a shard. */
import "./generated/shard_module_imports.js";
import { offsetTombstone } from "./offsets/committed_offset.ts";

export { groupRecords } from "../../protocol/group_records/mod.ts";
export { GroupShard } from "./group_shard.ts";

/** Deletes an offset that cannot exist. Kafka replays it without effect too. */
export const NO_OP_RECORD = offsetTombstone("", "", -1);
