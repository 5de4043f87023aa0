/**
 * Records security events: authentications, denials and changes. They go to a dedicated file
 * (`takhin.audit.log`), a topic (`takhin.audit.topic`), or else the node's log.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { errorCodeOf, type FileSystem } from "../../lib/fs/files.ts";
import { createLogOutput, type LogFields, type LogOutput } from "../../lib/logging/log_output.ts";
import { RotatingFile } from "../../lib/fs/rotating_file.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { AuditDrops } from "./audit_drops.ts";
import { AuditLimiter } from "./audit_limiter.ts";

/** The size at which the file is rotated. */
const FILE_BYTES_MAX = 100 * 1024 * 1024;
/** The number of files to retain, including the current one. */
const FILES_MAX = 10;

/** A destination for audit events in addition to the file. server/ implements it for the audit topic. */
export interface AuditSink {
  readonly drops: AuditDrops;
  /** Queues one JSON line. Never blocks or throws; an event that cannot be written is counted in `drops`. */
  write(line: string, isChange: boolean): void;
  close(): void;
}

export interface AuditLogOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** Null if `takhin.audit.topic` is not set. */
  readonly topic: AuditSink | null;
}

export class AuditLog {
  /** For events that change nothing. It is rate-limited. */
  readonly output: AuditLimiter;
  /** Whether there is an audit file or topic. If not, events go to the node's log. */
  readonly isDedicated: boolean;
  /** Whether changes to the cluster are recorded. */
  readonly hasChanges: boolean;
  readonly topic: AuditSink | null;
  readonly fileDrops: AuditDrops;
  private readonly file: RotatingFile | null;
  private readonly changes: LogOutput;
  private fileError = "";

  constructor(config: BrokerConfig, private readonly options: AuditLogOptions) {
    const { files, clock, logger } = options;
    const path = config.string("takhin.audit.log");
    this.topic = options.topic;
    this.fileDrops = new AuditDrops("file", logger, clock);
    this.file = path === "" ? null : new RotatingFile({
      files,
      path,
      bytesMax: FILE_BYTES_MAX,
      filesMax: FILES_MAX,
      onFailure: ({ message }) => {
        this.fileError = message;
        logger.error("failed to write the audit log", { path, error: message });
      },
    });
    this.isDedicated = this.file !== null || this.topic !== null;
    this.hasChanges = this.isDedicated || config.string("authorizer.class.name") !== "";
    this.changes = this.openOutput(true);
    this.output = new AuditLimiter(this.openOutput(false), clock);
  }

  /** Creates the file before the first event. Throws `ConfigError` if it cannot be opened. */
  requireWritable(): void {
    try {
      this.file?.open();
    } catch (error) {
      if (errorCodeOf(error) === "") throw error;
      const key = "takhin.audit.log";
      const fix = "specify a file that the node's user can write";
      throw new ConfigError(key, `${key}: ${(error as Error).message}; ${fix}`);
    }
  }

  private openOutput(isChange: boolean): LogOutput {
    if (!this.isDedicated) return this.options.logger;
    const write = (line: string) => this.write(line, isChange);
    return createLogOutput({ level: "debug", format: "json", write });
  }

  private write(line: string, isChange: boolean): void {
    this.topic?.write(line, isChange);
    if (this.file === null || this.file.write(line)) return;
    this.fileDrops.add(this.fileError);
    if (!isChange) return;
    const { level: _level, time: _time, message: _message, ...fields } = parsePlainJson(line);
    this.options.logger.warn("change is missing from the audit file", fields);
  }

  /** Records a change that was, or may have been, applied. It is never suppressed. */
  change(message: string, fields: LogFields): void {
    this.changes.info(message, fields);
  }

  close(): void {
    this.output.flush();
    this.topic?.close();
    this.fileDrops.flush();
    this.file?.close();
  }
}
