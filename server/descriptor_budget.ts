/**
 * How the descriptors that the system allows a process (`ulimit -n`) are shared out. Without it,
 * connections would take all, and the node could neither open a file nor start a worker.
 */

/** For the runtime, workers, listeners, and files that are open for a moment. */
const OWN_DESCRIPTORS = 64;

/** What part of the others segment files may take; the least recently used are closed for more. */
const SEGMENT_FILES_SHARE = 1 / 3;
const SEGMENT_FILES_MIN = 32;

/** As many clients are served however low the limit is. */
const CONNECTIONS_MIN = 8;

/** What part of what is left for connections may be for HTTP: each of these takes three descriptors. */
const HTTP_SHARE = 1 / 5;
const HTTP_DESCRIPTORS = 3;

/** More of them are never served. */
const HTTP_CONNECTIONS_MAX = 1_000;

export interface DescriptorShares {
  readonly segmentFiles: number;
  readonly connections: number;
  readonly httpConnections: number;
}

export function shareDescriptors(limit: number): DescriptorShares {
  const others = limit - OWN_DESCRIPTORS;
  const segmentFiles = Math.max(SEGMENT_FILES_MIN, Math.floor(others * SEGMENT_FILES_SHARE));
  const rest = others - segmentFiles;
  const httpConnections = Math.min(
    HTTP_CONNECTIONS_MAX,
    Math.max(CONNECTIONS_MIN, Math.floor(rest * HTTP_SHARE / HTTP_DESCRIPTORS)),
  );
  const connections = Math.max(CONNECTIONS_MIN, rest - httpConnections * HTTP_DESCRIPTORS);
  return { segmentFiles, connections, httpConnections };
}
