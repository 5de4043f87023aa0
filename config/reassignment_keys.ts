/** The controller deletes the cluster-wide values of these two keys when no reassignment is left. */

export const REASSIGNMENT_RATE = "takhin.reassignment.throttled.rate";
export const REASSIGNMENT_OPERATION = "takhin.reassignment.operation";
