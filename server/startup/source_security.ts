/**
 * A read-only cluster imports the records of its source, but not its ACLs and users. So it reads a
 * secured source only if it is secured too. This module is loaded only with an object store.
 */
import { listenerSpecs } from "../../broker/network/listeners.ts";
import type { Settings } from "../../cluster/backup/restored_settings.ts";
import { authenticatesClients, isSecuredCluster } from "../../cluster/backup/source_access.ts";
import {
  type Checkpoint,
  listCheckpoints,
  readLatestCheckpoint,
} from "../../cluster/remote_restore/checkpoint.ts";
import { taskIntervalMs } from "../../cluster/tiering/context.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { openStore } from "../../lib/object_store/open_store.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { CHECKPOINTS_PREFIX } from "../../storage/remote/layout.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";
import type { Environment } from "../environment.ts";

/** How long a store that does not respond may delay the startup. */
const STARTUP_WAIT_MS_MAX = 10_000;

/** Returns why a node that has no authorizer must not serve the source's records, or null. */
function exposureOf(checkpoint: Checkpoint | null, config: BrokerConfig): string | null {
  if (checkpoint === null) return null;
  const { image, origin: { settings } = { settings: {} as Settings } } = checkpoint;
  const remedy = `set this key to ${AUTHORIZER} on every node, and create ACLs in this cluster`;
  if (image.acls.size > 0 || settings[AUTHORIZER_KEY]) {
    return `${AUTHORIZER_KEY}: the source cluster restricts access with ACLs, which a read-only ` +
      `cluster does not import, so every client could read its topics; ${remedy}`;
  }
  const own = listenerSpecs(config).filter(({ role }) => role === "broker");
  const isOpen = !authenticatesClients(own, Object.fromEntries(config.staticConfigs));
  if (!isOpen || !isSecuredCluster(image, settings)) return null;
  return `${AUTHORIZER_KEY}: the source cluster requires authentication, but anonymous clients ` +
    `could read its topics here; require authentication on all listeners, or ${remedy}`;
}

/** Throws `ConfigError`. A node starts if its store is unavailable, and `guardSourceReads` checks later. */
export async function checkSourceSecurity(
  config: BrokerConfig,
  { clock, logger, objectStore }: Environment,
): Promise<void> {
  if (config.string(AUTHORIZER_KEY) !== "") return;
  let exposure: string | null = null;
  try {
    const store = objectStore?.(() => {}) ?? await openStore(remoteStoreOf(config)!);
    const check = readLatestCheckpoint(store, KEYLESS).then((checkpoint) => ({ checkpoint }));
    const read = await awaitWithTimeout(clock, STARTUP_WAIT_MS_MAX, check)
      .finally(() => store.close());
    if (read === null) throw new StoreError("unavailable", "the object store did not respond");
    exposure = exposureOf(read.checkpoint, config);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    logger.warn("failed to check whether the source cluster is secured", { error: error.message });
  }
  if (exposure !== null) throw new ConfigError(AUTHORIZER_KEY, exposure);
}

export interface GuardOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** Follows the source's checkpoints, because the source can be secured while this node runs. */
class SourceWatch {
  private checkedKey: string | undefined;
  private checkedMs = -Infinity;
  private exposure: string | null = null;
  private checking: Promise<void> | null = null;

  constructor(private readonly io: RemoteIo, private readonly options: GuardOptions) {}

  /** Throws `StoreError` unless the node may read the object. */
  async requireReadable(key: string): Promise<void> {
    const { config, clock } = this.options;
    const isNewCheckpoint = key.startsWith(CHECKPOINTS_PREFIX) && key !== this.checkedKey;
    if (isNewCheckpoint || clock.monotonic() - this.checkedMs >= taskIntervalMs(config)) {
      await (this.checking ??= this.check().finally(() => this.checking = null));
    }
    if (this.exposure !== null) throw new StoreError("misconfigured", this.exposure);
  }

  private async check(): Promise<void> {
    const { io, options: { config, clock, scheduler } } = this;
    if ((await listCheckpoints(io)).at(-1) !== this.checkedKey) {
      const checkpoint = await readLatestCheckpoint(io, KEYLESS, scheduler);
      this.exposure = exposureOf(checkpoint, config);
      this.checkedKey = checkpoint?.key;
    }
    this.checkedMs = clock.monotonic();
  }
}

/** Returns operations whose reads fail while `checkSourceSecurity` would. */
export function guardSourceReads(io: RemoteIo, options: GuardOptions): RemoteIo {
  if (options.config.string(AUTHORIZER_KEY) !== "") return io;
  const watch = new SourceWatch(io, options);
  const guarded =
    <A extends unknown[], T>(read: (key: string, ...args: A) => Promise<T>) =>
    async (key: string, ...args: A): Promise<T> => {
      await watch.requireReadable(key);
      return await read.call(io, key, ...args);
    };
  return {
    get: guarded(io.get),
    download: guarded(io.download),
    readChunk: guarded(io.readChunk),
    readFooter: guarded(io.readFooter),
    list: io.list.bind(io),
    put: io.put.bind(io),
    delete: io.delete.bind(io),
    probe: io.probe.bind(io),
    upload: io.upload.bind(io),
    close: io.close.bind(io),
  };
}
