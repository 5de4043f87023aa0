/** Starts a node that loads its optional modules on first use. See also `start_broker.ts`. */
import { warnOfCleartextCredentials } from "../broker/authentication/cleartext_listeners.ts";
import { warnOfOpenController } from "../broker/authentication/open_controller.ts";
import { saslModule } from "../broker/authentication/listener_mechanisms.ts";
import { hasSasl } from "../config/security/protocols.ts";
import { requireKeyForNewTopics } from "../cluster/controller/topic_encryption.ts";
import { type Clock, systemClock } from "../lib/async/clock.ts";
import { type FileLock, lockFile } from "../lib/fs/file_lock.ts";
import { type FileSystem, isDiskFailure, isOutOfSpace, systemFiles } from "../lib/fs/files.ts";
import { LogAreas } from "../lib/logging/log_areas.ts";
import { type RootLog, silentLog } from "../lib/logging/log_output.ts";
import { type Random, systemRandom } from "../lib/random.ts";
import type { Connect, Listen } from "../lib/net/sockets.ts";
import { guardOpIds } from "../lib/os/op_id_guard.ts";
import { readProcFile } from "../lib/os/proc_file.ts";
import { Broker } from "./broker.ts";
import { guardDynamicSecurity } from "./dynamic_security.ts";
import { LOG_AREAS } from "../broker/configs/loggers.ts";
import {
  checkNodeConfig,
  type IgnoredKey,
  type NodeConfig,
} from "../broker/configs/node_config.ts";
import { checkMonitoringAddresses } from "./http/address_collisions.ts";
import { http2Module } from "./http/node_http.ts";
import { isLoopback } from "./http/request_origin.ts";
import { explainCrash } from "./monitoring/memory_monitor.ts";
import { completeProblem } from "../protocol/problems/problem.ts";
import { runtimeProblems } from "./monitoring/runtime_health.ts";
import { MountRecord } from "./startup/mount_record.ts";
import { NodeEncryption } from "./node_encryption.ts";
import { metadataDirectoryError } from "./node_failure.ts";
import { NodeSecurity } from "./node_security.ts";
import { createDisks } from "./node_storage.ts";
import { openDirectories } from "./open_directories.ts";
import { restrictExistingData } from "./startup/private_directories.ts";
import { withTemporaryData } from "./temporary_data.ts";
import type { Launcher } from "./service_process/node/launchers.ts";
import type { HttpService, OpenSchemaValidator } from "../services/host.ts";
import type { BatchExecutor } from "../broker/produce/pool/batch_job.ts";
import type { Environment } from "./environment.ts";
import { checkReadOnlyConfig } from "./read_only_checks.ts";

export interface StartOptions {
  /** Kafka broker configs. Omitted keys use their defaults. */
  readonly config?: Readonly<Record<string, string>>;
  /** For tests: uses a free port and a temporary directory that is deleted on close. */
  readonly temporary?: boolean;
  readonly logger?: RootLog;
  readonly files?: FileSystem;
  /**
   * Locks a file to keep other processes out of its directory. Returns null if it is already
   * locked.
   */
  readonly lock?: (path: string) => FileLock | null;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly bootId?: Environment["bootId"];
  /** Opens listeners (default: the real network). */
  readonly listen?: Listen;
  /** Connects to other nodes (default: the real network). */
  readonly connect?: Connect;
  readonly resolve?: Environment["resolve"];
  /**
   * The default for `takhin.http.address`, as `host:port`. If neither is set, or if this port is in
   * use, the node runs without it.
   */
  readonly httpAddress?: string;
  /** HTTP services in addition to metrics and health checks. */
  readonly mounts?: readonly HttpService[];
  /** Where the services run, in order of preference (default: on the node's thread). */
  readonly launchers?: readonly Launcher[];
  readonly readProcFile?: Environment["readProcFile"];
  /** Opens the validator for topics that have schema validation enabled. */
  readonly openSchemaValidator?: OpenSchemaValidator;
  /** Creates the executor for CPU-heavy work on produced batches (default: worker threads). */
  readonly batchExecutor?: () => BatchExecutor;
  readonly objectStore?: Environment["objectStore"];
  /** Where the node records the mount point of its data, unless it has an identity file (default: nowhere). */
  readonly stateDirectory?: string;
  /** Aborts startup during metadata catch-up or log recovery. It has no effect afterward. */
  readonly signal?: AbortSignal;
}

export const SILENT: RootLog = { ...silentLog, level: "silent" };

/**
 * Starts a node, and resolves once it serves clients. Throws `ConfigError`,
 * `DirectoryUnusableError`, `ListenError`, or a corruption error for the metadata log; their
 * messages include a remedy. Throws `JobAbortedError` if startup is aborted.
 */
export function launchBroker(options: StartOptions = {}): Promise<Broker> {
  const { config = {}, temporary } = options;
  const start = (configs: typeof config, onReleased?: () => void) =>
    startNode(configs, options, onReleased);
  return temporary ? withTemporaryData(config, start) : start(config);
}

/**
 * Runs every startup check that writes no file and binds no port. Returns the settings that have no
 * effect. Throws `ConfigError` or `DataMissingError`.
 */
export async function checkStart(options: StartOptions): Promise<readonly IgnoredKey[]> {
  const environment = createEnvironment(options);
  const node = await prepareNode(options.config ?? {}, environment);
  node.security.stop();
  mountRecordOf(node, options)?.requireMounted();
  return node.ignored;
}

function mountRecordOf(
  { config, settings }: NodeConfig,
  { stateDirectory, logger = SILENT, ...options }: StartOptions,
): MountRecord | null {
  if (stateDirectory === undefined || config.string("takhin.identity.file") !== "") return null;
  return new MountRecord({
    stateDirectory,
    directory: settings.metadataLogDir,
    readProcFile: options.readProcFile ?? readProcFile,
    logger,
  });
}

function createEnvironment(options: StartOptions, onReleased?: () => void): Environment {
  const { logger = SILENT } = options;
  return {
    files: options.files ?? systemFiles,
    clock: options.clock ?? systemClock,
    random: options.random ?? systemRandom,
    logger,
    areas: new LogAreas(logger, LOG_AREAS),
    bootId: options.bootId,
    listen: options.listen,
    connect: options.connect,
    resolve: options.resolve,
    httpAddress: options.httpAddress,
    mounts: options.mounts,
    launchers: options.launchers,
    readProcFile: options.readProcFile,
    openSchemaValidator: options.openSchemaValidator,
    batchExecutor: options.batchExecutor,
    objectStore: options.objectStore,
    onReleased,
  };
}

/** The part of startup that `config check` shares. Throws `ConfigError`. */
async function prepareNode(
  configs: Readonly<Record<string, string>>,
  environment: Environment,
): Promise<NodeConfig & { readonly security: NodeSecurity }> {
  const checked = checkNodeConfig(configs);
  checkReadOnlyConfig(checked.config);
  if (checked.config.boolean("takhin.remote.read.only")) {
    await (await import("./startup/source_security.ts")).checkSourceSecurity(
      checked.config,
      environment,
    );
  }
  checkMonitoringAddresses(checked.config, environment.httpAddress, environment.logger);
  // Before authentication, any API may have to be rejected immediately, which needs its handler.
  const usesSasl = checked.specs.some(({ securityProtocol }) => hasSasl(securityProtocol));
  if (usesSasl && !saslModule.isLoaded) await import("./startup/preload.ts");
  if (checked.config.text("takhin.grpc.address")) await http2Module.load();
  const exposed = checked.specs.filter(({ host }) => !isLoopback(host));
  warnOfCleartextCredentials(checked.config, exposed, environment.logger);
  warnOfOpenController(checked.config, checked.specs, environment.logger);
  // The constructor reads and validates the encryption keys.
  const { cipher } = new NodeEncryption(checked.config, environment);
  requireKeyForNewTopics(checked.config, cipher.keysInUse.currentId);
  return {
    ...checked,
    security: await NodeSecurity.open(checked.config, checked.specs, environment),
  };
}

async function startNode(
  configs: Readonly<Record<string, string>>,
  options: StartOptions,
  onReleased?: () => void,
): Promise<Broker> {
  const environment = createEnvironment(options, onReleased);
  const node = await prepareNode(configs, environment);
  const { config, settings, specs, ignored, security } = node;
  for (const { key, reason, isNotable } of ignored) {
    if (isNotable) environment.logger.warn("a setting has no effect", { key, reason });
  }
  for (const { problem, remedy } of Array.from(runtimeProblems(guardOpIds()), completeProblem)) {
    environment.logger.warn("failed to install the operation ID guard", { problem, remedy });
  }
  guardDynamicSecurity(config, specs, environment);
  config.onValidate(async (proposed, written) => await security.tls?.validate(proposed, written));
  const { clock, random } = environment;
  const disks = createDisks(config, environment, options.temporary === true);
  const mountRecord = mountRecordOf(node, options);
  mountRecord?.requireMounted();
  const directories = openDirectories(settings, {
    files: disks.files,
    random,
    lock: options.lock ?? lockFile,
    nowMs: clock.now(),
    release: config.string("takhin.initial.release.version"),
    identityFile: config.string("takhin.identity.file"),
    initialRecords: () => security.initialRecords(),
  });
  let broker: Broker | null = null;
  try {
    if (directories.isNew) {
      const created = settings.membership.isMultiNode ? "node" : "cluster";
      environment.logger.info(`found no data; creating a new ${created}`, {
        clusterId: directories.clusterId,
        data: settings.logDirs,
      });
    }
    mountRecord?.record(directories.metadataDirectoryId);
    // A simulated file system has no modes.
    if (environment.files === systemFiles) restrictExistingData(directories, environment.logger);
    explainCrash(directories.logDirectories, environment.logger);
    security.authorization.audit.requireWritable();
    disks.start(directories.logDirectories, directories.metadataDirectory);
    broker = new Broker(config, specs, directories, environment, security, disks);
    await broker.start(options.signal);
    return broker;
  } catch (error) {
    broker?.abandon();
    security.stop();
    disks.stop();
    directories.release();
    throw broker?.failure ??
      (isDiskFailure(error) || isOutOfSpace(error)
        ? metadataDirectoryError(directories, error)
        : error);
  }
}
