/**
 * A source can store what it knows about its topics under partitions that have this key. That state is not
 * a position, so the API does not list it, and only a reset of a connector without offsets deletes it.
 */
export const TASK_STATE_KEY = "takhin.state";
