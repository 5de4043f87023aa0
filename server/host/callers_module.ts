/** The code that a node needs only once it serves an HTTP caller or a child process. */
export { CallerGuard, GuardedConnection } from "./caller_guard.ts";
export { FrameConnection } from "./frame_connection.ts";
