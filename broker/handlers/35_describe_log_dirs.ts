/** API 35, DescribeLogDirs: the folders of a node, what room they have, and how large each replica is. */
import { isCordoningSupported } from "../../cluster/features.ts";
import { atMost } from "../../lib/async/clock.ts";
import type { Steps } from "../../lib/async/pacer.ts";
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

/** How long logs that are being made are waited for, in milliseconds. */
const NEW_LOGS_MS_MAX = 5000;

type DirectoryAnswer = NonNullable<DescribeLogDirsResponse["results"]>[number];
type PartitionAnswer = NonNullable<
  NonNullable<DirectoryAnswer["topics"]>[number]["partitions"]
>[number];

/** Which replicas are asked for: all of them, or those named. */
function* selection(
  { topics }: DescribeLogDirsRequest,
): Steps<(log: PartitionLog) => boolean> {
  if (topics === null) return () => true;
  const wanted = new Map<string, Set<number>>();
  for (const { topic, partitions } of topics) {
    const indexes = wanted.get(topic) ?? new Set();
    wanted.set(topic, indexes);
    for (const partition of partitions) {
      indexes.add(partition);
      yield;
    }
  }
  return ({ partition: { topic, partition } }) => wanted.get(topic)?.has(partition) === true;
}

/** The log that a copy is made of is in an offline directory. */
const UNKNOWN_LAG = -1;

/** Whether a log is a copy that is being made of another, and how far it is behind. */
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
  isWanted: (log: PartitionLog) => boolean,
  { services }: RequestContext,
): Steps<DirectoryAnswer> {
  const { logger } = services;
  const logDir = directory.absolutePath;
  if (directory.isOffline) return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, logDir };
  try {
    const found = new Map<string, PartitionAnswer[]>();
    for (const log of [...directory.logs]) {
      yield;
      if (!isWanted(log)) continue;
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
    logger.error("log directory cannot be described", { logDir, error: String(error) });
    return { errorCode: codeOf(error), logDir };
  }
}

function* describeAll(
  request: DescribeLogDirsRequest,
  context: RequestContext,
): Steps<DescribeLogDirsResponse> {
  const isWanted = yield* selection(request);
  const results: DirectoryAnswer[] = [];
  for (const directory of context.services.logs.directories) {
    results.push(yield* describe(directory, isWanted, context));
  }
  return { results };
}

/** Whoever has just created topics is to find their logs, unless these are thousands. */
async function newLogsMade({ services: { replicas, clock } }: RequestContext): Promise<void> {
  const { allMade } = replicas;
  if (allMade === undefined) return;
  await atMost(clock, NEW_LOGS_MS_MAX, allMade);
}

export const describeLogDirs = apiHandler({
  api: DescribeLogDirs,
  async handle(request, context) {
    await newLogsMade(context);
    return await inSteps(context, describeAll(request, context));
  },
  failed({ code: errorCode }) {
    return { errorCode };
  },
});
