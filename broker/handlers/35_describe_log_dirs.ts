/**
 * API 35, DescribeLogDirs: returns the broker's log directories, their disk space, and the size of
 * each replica.
 */
import { isCordoningSupported } from "../../cluster/features.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import {
  DescribeLogDirs,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
} from "../../protocol/messages/35_describe_log_dirs.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";

/** How long to wait for logs that are being created, in milliseconds. */
const NEW_LOGS_MS_MAX = 5000;

type DirectoryResult = NonNullable<DescribeLogDirsResponse["results"]>[number];
type PartitionResult = NonNullable<
  NonNullable<DirectoryResult["topics"]>[number]["partitions"]
>[number];

/** Returns a filter for the requested replicas. A null topic list selects all of them. */
function* selection(
  { topics }: DescribeLogDirsRequest,
): Steps<(log: PartitionLog) => boolean> {
  if (topics === null) return () => true;
  const requested = new Map<string, Set<number>>();
  for (const { topic, partitions } of topics) {
    const indexes = requested.get(topic) ?? new Set();
    requested.set(topic, indexes);
    for (const partition of partitions) {
      indexes.add(partition);
      yield;
    }
  }
  return ({ partition: { topic, partition } }) => requested.get(topic)?.has(partition) === true;
}

/** The lag of a future log whose current log is in an offline directory. */
const UNKNOWN_LAG = -1;

/** Returns the offset lag of a log, and whether it is a future log. */
function progress(log: PartitionLog, logs: LogManager) {
  if (logs.futures.of(log.partition)?.log === log) {
    const current = logs.get(log.partition);
    const offsetLag = current === undefined ? UNKNOWN_LAG : current.logEndOffset - log.logEndOffset;
    return { offsetLag, isFutureKey: true };
  }
  return { offsetLag: Math.max(log.highWatermark - log.logEndOffset, 0), isFutureKey: false };
}

function* describe(
  directory: LogDirectory,
  isRequested: (log: PartitionLog) => boolean,
  { services }: RequestContext,
): Steps<DirectoryResult> {
  const { logger } = services;
  const logDir = directory.absolutePath;
  if (directory.isOffline) return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, logDir };
  try {
    const found = new Map<string, PartitionResult[]>();
    for (const log of [...directory.logs]) {
      yield;
      if (!isRequested(log)) continue;
      const { topic, partition: partitionIndex } = log.partition;
      const replica = {
        partitionIndex,
        partitionSize: log.size,
        ...progress(log, services.logs),
      };
      const replicas = found.get(topic);
      if (replicas === undefined) found.set(topic, [replica]);
      else replicas.push(replica);
    }
    const topics = Array.from(found, ([name, partitions]) => ({ name, partitions }));
    const isCordoned = directory.isCordoned && isCordoningSupported(services.image);
    return { errorCode: ErrorCode.NONE, logDir, topics, isCordoned, ...directory.space() };
  } catch (error) {
    logger.error("failed to describe log directory", { logDir, error: String(error) });
    return { errorCode: codeOf(error), logDir };
  }
}

function* describeAll(
  request: DescribeLogDirsRequest,
  context: RequestContext,
): Steps<DescribeLogDirsResponse> {
  const isRequested = yield* selection(request);
  const results: DirectoryResult[] = [];
  for (const directory of context.services.logs.directories) {
    results.push(yield* describe(directory, isRequested, context));
  }
  return { results };
}

/**
 * Waits for pending log creation, so that a client sees the topics that it just created, unless
 * there are thousands.
 */
async function waitForNewLogs({ services: { replicas, clock } }: RequestContext): Promise<void> {
  const { allCreated } = replicas;
  if (allCreated === undefined) return;
  await awaitWithTimeout(clock, NEW_LOGS_MS_MAX, allCreated);
}

export const describeLogDirs = apiHandler({
  api: DescribeLogDirs,
  async handle(request, context) {
    await waitForNewLogs(context);
    return await inSteps(context, describeAll(request, context));
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
