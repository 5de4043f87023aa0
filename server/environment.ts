/** A node's external dependencies, injected so that tests can replace them. */
import type { Clock } from "../lib/async/clock.ts";
import type { FileSystem } from "../lib/fs/files.ts";
import type { LogAreas } from "../lib/logging/log_areas.ts";
import type { RootLog } from "../lib/logging/log_output.ts";
import type { ObjectStore, RequestObserver } from "../lib/object_store/object_store.ts";
import type { ReadFile } from "../lib/os/proc_file.ts";
import type { Random } from "../lib/random.ts";
import type { Connect, Listen } from "../lib/net/sockets.ts";
import type { LogArea } from "../broker/configs/loggers.ts";
import type { BatchExecutor } from "../broker/produce/pool/batch_job.ts";
import type { Launcher } from "./service_process/node/launchers.ts";
import type { HttpService, OpenSchemaValidator } from "../services/host.ts";

export interface Environment {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  /** The kernel's boot ID, which identifies the machine (default: unknown). */
  readonly bootId?: string | null;
  /** Reads `/proc` and `/sys` for the memory budget (default: the real files). */
  readonly readProcFile?: ReadFile;
  readonly logger: RootLog;
  /** Per-subsystem loggers that write to `logger`. */
  readonly areas: LogAreas<LogArea>;
  /** Defaults to the real network. */
  readonly listen?: Listen;
  readonly connect?: Connect;
  /** Looks up the addresses of another node (default: the system resolver). */
  readonly resolve?: (host: string) => Promise<string[]>;
  /** The default for `takhin.http.address`. If it cannot be bound, the node runs without HTTP. */
  readonly httpAddress?: string;
  /** HTTP services in addition to metrics and health checks. */
  readonly mounts?: readonly HttpService[];
  /** Where the services run, in order of preference (default: on the node's thread). */
  readonly launchers?: readonly Launcher[];
  /** Opens the validator for topics that have schema validation enabled. */
  readonly openSchemaValidator?: OpenSchemaValidator;
  /** Creates the executor for CPU-heavy work on produced batches (default: worker threads). */
  readonly batchExecutor?: () => BatchExecutor;
  /** Replaces the configured object store. Its operations then run on the node's thread. */
  readonly objectStore?: (observe: RequestObserver) => ObjectStore;
  /** Called when the node no longer uses its data directories. */
  readonly onReleased?: () => void;
}
