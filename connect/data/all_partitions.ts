/** A source's record with this `partition` is written to each partition of its topic. */
export const ALL_PARTITIONS = -2;
