/**
 * Divides the process's file descriptor limit (`ulimit -n`). Otherwise connections could use all
 * descriptors, and the node could neither open a file nor start a worker.
 */

/** Reserved for the runtime, workers, listeners, and briefly opened files. */
const RESERVED_DESCRIPTORS = 64;

/**
 * The fraction of unreserved descriptors for segment files. Beyond it, the least recently used
 * files are closed.
 */
const SEGMENT_FILES_SHARE = 1 / 3;
const SEGMENT_FILES_MIN = 32;

/** This many connections are allowed however low the limit is. */
const CONNECTIONS_MIN = 8;

/** The fraction of connection descriptors for HTTP. Each HTTP connection uses three. */
const HTTP_SHARE = 1 / 5;
const HTTP_DESCRIPTORS = 3;

const HTTP_CONNECTIONS_MAX = 1_000;

export interface DescriptorShares {
  readonly segmentFiles: number;
  readonly connections: number;
  readonly httpConnections: number;
}

export function divideDescriptors(limit: number): DescriptorShares {
  const available = limit - RESERVED_DESCRIPTORS;
  const segmentFiles = Math.max(SEGMENT_FILES_MIN, Math.floor(available * SEGMENT_FILES_SHARE));
  const rest = available - segmentFiles;
  const httpConnections = Math.min(
    HTTP_CONNECTIONS_MAX,
    Math.max(CONNECTIONS_MIN, Math.floor(rest * HTTP_SHARE / HTTP_DESCRIPTORS)),
  );
  const connections = Math.max(CONNECTIONS_MIN, rest - httpConnections * HTTP_DESCRIPTORS);
  return { segmentFiles, connections, httpConnections };
}
