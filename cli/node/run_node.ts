/** Runs a single node until it receives a stop signal. */
import "./generated/run_node_imports.js";
import type { Broker } from "../../server/broker.ts";
import { NoQuorumError } from "../../server/catch_up.ts";
import { ListenError } from "../../broker/network/server.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { createLogOutput, type LogOutput } from "../../lib/logging/log_output.ts";
import { systemMemory, trimAfterGrowth } from "../../lib/os/memory_trim.ts";
import { readProcFile } from "../../lib/os/proc_file.ts";
import { notifyServiceManager } from "../../lib/os/service_manager.ts";
import {
  isSingleNodeDirectory,
  readExistingCluster,
} from "../../server/local_cluster/cluster_directory.ts";
import { DataMissingError } from "../../server/missing_directories.ts";
import { launchNode, type StartOptions } from "../../server/startup/launch_node.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { CorruptLogError } from "../../storage/recovery/corruption.ts";
import { ExitCode } from "../command.ts";
import { validateNodeConfig } from "../config/options.ts";
import { warnIfChanged } from "../config/reload.ts";
import { configValues, type RawConfig } from "../config/sources.ts";
import { stateDirectory } from "../config/state_directory.ts";
import { isContainer } from "../container/image.ts";
import { type NodeLog, nodeLog } from "./node_log.ts";
import { printNodeError } from "./node_output.ts";
import { onReloadRequested } from "./signals.ts";
import { HTTP_ADDRESS, identityDirectory } from "./start_options.ts";
import { COMMIT } from "../../lib/commit.ts";
import { VERSION } from "../../lib/version.ts";

/** `RestartPreventExitStatus=` of the systemd unit. Other callers get the usual codes. */
const NO_RESTART_EXIT_CODE = 78;

/** Logs the node's identity and addresses on one line. */
function announce(broker: Broker, config: BrokerConfig, logger: LogOutput): void {
  logger.info("takhin is ready", {
    version: VERSION,
    pid: Deno.pid,
    nodeId: broker.nodeId,
    clusterId: broker.clusterId,
    data: config.logDirs,
    listeners: broker.boundAddresses,
    ...broker.httpUrl === null ? {} : { http: broker.httpUrl },
    commit: COMMIT ?? "unknown",
  });
}

/** Testcontainers waits for one of these messages of Kafka, so the log level does not apply (ADR 31). */
function announceAsKafka(nodeId: number, { format, write }: NodeLog): void {
  createLogOutput({ level: "info", format, write }).info(
    "for tools that wait for Kafka's log: Transitioning from RECOVERY to RUNNING; " +
      `Kafka Server started; [KafkaServer id=${nodeId}] started`,
  );
}

/** The variable works for every other distribution, so it may be left over from one of them. */
function warnIfFlagsAreIgnored(logger: LogOutput): void {
  const flags = Deno.env.get("DENO_V8_FLAGS");
  if (!Deno.build.standalone || !flags) return;
  logger.warn("the compiled executable ignores DENO_V8_FLAGS", {
    flags,
    remedy: "Unset the variable, or use the bundle or the npm package.",
  });
}

/** Starts the node. Returns null if a stop is requested during log recovery. */
async function startUnlessStopped(
  stop: Promise<string>,
  options: StartOptions,
  onReload: () => void,
): Promise<Broker | null> {
  const abort = new AbortController();
  stop.then(() => abort.abort());
  let broker: Broker | null = null;
  onReloadRequested(() => {
    broker?.renewKeys();
    onReload();
  });
  try {
    return broker = await launchNode({ ...options, signal: abort.signal });
  } catch (error) {
    if (error instanceof JobAbortedError) return null;
    throw error;
  }
}

/** Whether the operator can fix the failure. The error message explains how. */
function isOperatorError(error: unknown): error is Error {
  return error instanceof ConfigError || error instanceof DirectoryUnusableError ||
    error instanceof MalformedFileError || error instanceof ListenError ||
    error instanceof CorruptLogError || error instanceof NoQuorumError;
}

/**
 * Whether an automatic retry could do harm: it could open files that the operator is still copying,
 * or replace the controller that has the same ID while that one restarts (ADR 68).
 */
function isUnsafeToRetry(error: Error): boolean {
  return error instanceof DataMissingError || error instanceof CorruptLogError ||
    error instanceof MalformedFileError || error.cause instanceof MalformedFileError ||
    (error instanceof ConfigError && error.key === "node.id");
}

/**
 * Rejects the data directory of a local cluster, in which a single node would start empty and
 * ignore the existing data.
 */
function requireNoCluster(config: BrokerConfig): void {
  for (const directory of config.logDirs) {
    const cluster = readExistingCluster(systemFiles, directory);
    if (cluster === null || isSingleNodeDirectory(systemFiles, directory)) continue;
    const problem = `${directory} belongs to a cluster of ${cluster.count} nodes`;
    throw new ConfigError(
      "log.dirs",
      `log.dirs: ${problem}; start it with --nodes ${cluster.count}`,
    );
  }
}

/**
 * Runs a node until `stop` resolves. Reports operator errors on one line, and returns the exit
 * code. `reread` reloads the configuration.
 */
export async function runNode(
  rawConfig: RawConfig,
  stop: Promise<string>,
  reread: () => RawConfig,
): Promise<number> {
  let code: number = ExitCode.USAGE;
  try {
    const config = validateNodeConfig(rawConfig);
    requireNoCluster(config);
    const log = nodeLog(config);
    const { logger } = log;
    warnIfFlagsAreIgnored(logger);
    const broker = await startUnlessStopped(stop, {
      config: configValues(rawConfig),
      logger,
      httpAddress: HTTP_ADDRESS,
      stateDirectory: stateDirectory(),
      bootId: readProcFile("/proc/sys/kernel/random/boot_id"),
    }, () => warnIfChanged(rawConfig, reread, logger));
    if (broker !== null) {
      announce(broker, config, logger);
      if (isContainer(Deno.env.toObject())) announceAsKafka(broker.nodeId, log);
    }
    notifyServiceManager("READY=1");
    code = ExitCode.FAILED;
    const trimming = trimAfterGrowth(systemClock, systemMemory);
    const cause = await Promise.race(broker === null ? [stop] : [stop, broker.ended]);
    trimming.cancel();
    if (cause instanceof Error) throw cause;
    logger.info("stopping", { signal: cause });
    notifyServiceManager("STOPPING=1");
    await broker?.close();
    logger.info("stopped");
    return ExitCode.OK;
  } catch (error) {
    if (!isOperatorError(error)) throw error;
    printNodeError(`takhin: ${error.message}`);
    const failedInUnit = code === ExitCode.USAGE && identityDirectory() !== undefined;
    return failedInUnit && isUnsafeToRetry(error) ? NO_RESTART_EXIT_CODE : code;
  }
}
