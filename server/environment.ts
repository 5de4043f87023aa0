/** What a node meets outside itself, as parameters: tests have their own. */
import type { Clock } from "../lib/async/clock.ts";
import type { FileSystem } from "../lib/fs/files.ts";
import type { LogAreas } from "../lib/logging/log_areas.ts";
import type { RootLog } from "../lib/logging/log_output.ts";
import type { Random } from "../lib/random.ts";
import type { Connect, Listen } from "../lib/net/sockets.ts";
import type { LogArea } from "../broker/configs/loggers.ts";
import type { HttpService, OpenSchemaValidator } from "../services/host.ts";

export interface Environment {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: RootLog;
  /** The same log, for what belongs to one area of the node. */
  readonly areas: LogAreas<LogArea>;
  /** The machine's own network unless given. */
  readonly listen?: Listen;
  readonly connect?: Connect;
  /** Where HTTP is served unless the config says; if that cannot be had, it is not. */
  readonly httpAddress?: string;
  /** What is served there beside metrics and health. */
  readonly mounts?: readonly HttpService[];
  /** What knows of schemas, for topics that ask for them. */
  readonly openSchemaValidator?: OpenSchemaValidator;
  /** Called when the node's folders are not used any more. */
  readonly onReleased?: () => void;
}
