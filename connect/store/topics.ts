/** The names and layout of the compacted topics that hold Connect's state. */

export const CONFIG_TOPIC = "_connect_configs";
export const STATUS_TOPIC = "_connect_status";
export const OFFSET_TOPIC = "_connect_offsets";

/** Placement depends on these counts, so partitions that an operator adds stay unused. */
export const STATUS_PARTITIONS = 25;
export const OFFSET_PARTITIONS = 25;
