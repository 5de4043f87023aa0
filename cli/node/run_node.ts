/** A single node, until it is told to stop. */
import type { Broker } from "../../server/broker.ts";
import { NoQuorumError } from "../../server/catch_up.ts";
import { ListenError } from "../../broker/network/server.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { notifyServiceManager } from "../../lib/os/service_manager.ts";
import { isOfSingleNode, knownCluster } from "../../server/local_cluster/cluster_directory.ts";
import { startNode, type StartOptions } from "../../server/start_node.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { DamagedLogError } from "../../storage/recovery/damage.ts";
import { ExitCode } from "../command.ts";
import { usableConfig } from "../config/options.ts";
import { warnIfChanged } from "../config/reload.ts";
import { type GivenConfig, valuesOf } from "../config/sources.ts";
import { nodeLog } from "./node_log.ts";
import { complain } from "../format/output.ts";
import { onRenewalAsked } from "./signals.ts";
import { VERSION } from "../../lib/version.ts";

/** Where metrics and health are served unless the config says. */
const HTTP_ADDRESS = "127.0.0.1:8080";

/** Says who runs where, as one log line. */
function announce(broker: Broker, config: BrokerConfig, logger: LogOutput): void {
  logger.info("takhin is ready", {
    version: VERSION,
    pid: Deno.pid,
    nodeId: broker.nodeId,
    clusterId: broker.clusterId,
    data: config.logDirs,
    listeners: broker.boundAddresses,
    ...broker.httpUrl === null ? {} : { http: broker.httpUrl },
  });
}

/** A node that runs, or null where it was asked to stop while its logs were recovered. */
async function startUnless(
  stop: Promise<string>,
  options: StartOptions,
  onReload: () => void,
): Promise<Broker | null> {
  const giveUp = new AbortController();
  stop.then(() => giveUp.abort());
  let broker: Broker | null = null;
  onRenewalAsked(() => {
    broker?.renewKeys();
    onReload();
  });
  try {
    return broker = await startNode({ ...options, signal: giveUp.signal });
  } catch (error) {
    if (error instanceof JobAbortedError) return null;
    throw error;
  }
}

/** Whether the failure is one that whoever starts the node can mend; its message says how. */
function isOperatorError(error: unknown): error is Error {
  return error instanceof ConfigError || error instanceof DirectoryUnusableError ||
    error instanceof MalformedFileError || error instanceof ListenError ||
    error instanceof DamagedLogError || error instanceof NoQuorumError;
}

/** A single node would begin anew beside what the nodes of a cluster have here. */
function requireNoCluster(config: BrokerConfig): void {
  for (const folder of config.logDirs) {
    const known = knownCluster(systemFiles, folder);
    if (known === null || isOfSingleNode(systemFiles, folder)) continue;
    const what = `${folder} belongs to a cluster of ${known.count} nodes`;
    throw new ConfigError("log.dirs", `log.dirs: ${what}; start it with --nodes ${known.count}`);
  }
}

/**
 * Runs a node until it is told to stop. Returns the exit code; failures that can be mended are told.
 * `reread` reads the configuration again.
 */
export async function runNode(
  given: GivenConfig,
  stop: Promise<string>,
  reread: () => GivenConfig,
): Promise<number> {
  let code: number = ExitCode.USAGE;
  try {
    const config = usableConfig(given);
    requireNoCluster(config);
    const { logger } = nodeLog(config);
    const broker = await startUnless(stop, {
      config: valuesOf(given),
      logger,
      httpAddress: HTTP_ADDRESS,
    }, () => warnIfChanged(given, reread, logger));
    if (broker !== null) announce(broker, config, logger);
    notifyServiceManager("READY=1");
    code = ExitCode.FAILED;
    const cause = await Promise.race(broker === null ? [stop] : [stop, broker.ended]);
    if (cause instanceof Error) throw cause;
    logger.info("stopping", { signal: cause });
    notifyServiceManager("STOPPING=1");
    await broker?.close();
    logger.info("stopped");
    return ExitCode.OK;
  } catch (error) {
    if (!isOperatorError(error)) throw error;
    complain(`takhin: ${error.message}`);
    return code;
  }
}
