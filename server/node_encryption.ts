/** Loads and reloads the keys for encryption at rest, and warns about missing keys. */
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { fastestAead } from "../lib/crypto/aead.ts";
import { every, type Timer } from "../lib/async/clock.ts";
import { isWorldReadable } from "../lib/fs/file_permissions.ts";
import { systemFiles } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../lib/logging/rate_limited_warning.ts";
import { BatchCipher } from "../storage/encryption/batch_cipher.ts";
import { type EncryptionKeys, parseEncryptionKeys } from "../storage/encryption/encryption_keys.ts";
import type { MissingKeyError } from "../storage/encryption/missing_key.ts";
import type { Environment } from "./environment.ts";
import { decodeTextLeniently } from "../lib/text/text_encoding.ts";

const KEYS = "takhin.encryption.keys";
const KEYS_FILE = "takhin.encryption.keys.file";

/** How often the key file is checked for changes. */
const RELOAD_INTERVAL_MS = 60_000;

export class NodeEncryption {
  readonly cipher: BatchCipher;
  private entries: readonly string[];
  private timer: Timer | null = null;

  /** Throws `ConfigError` if the keys are invalid. */
  constructor(
    private readonly config: BrokerConfig,
    private readonly environment: Pick<Environment, "files" | "clock" | "random"> & {
      readonly logger: LogOutput;
    },
  ) {
    const { random, logger, clock } = environment;
    const message = "encryption key is missing";
    const warning = new RateLimitedWarning(message, logger, clock);
    const mismatch = new RateLimitedWarning(
      "failed to decrypt records: wrong encryption key",
      logger,
      clock,
    );
    const onMissing = ({ keyId }: MissingKeyError) =>
      warning.log({ key: keyId ?? "(no key configured)", remedy: `add it to ${KEYS_FILE}` });
    const remedy =
      `restore the key's original value in ${KEYS_FILE}; if it is unchanged, the batch was altered`;
    const onMismatch = (key: string) => mismatch.log({ key, remedy });
    this.cipher = new BatchCipher(random, onMissing, fastestAead, onMismatch);
    this.entries = this.read();
    this.cipher.use(this.parse(this.entries));
  }

  private get hasFile(): boolean {
    return this.config.text(KEYS_FILE) !== null;
  }

  /** Starts polling the key file. */
  start(): void {
    if (this.hasFile) {
      this.timer = every(this.environment.clock, RELOAD_INTERVAL_MS, () => this.reload());
    }
  }

  stop(): void {
    this.timer?.cancel();
  }

  private read(): readonly string[] {
    const path = this.config.text(KEYS_FILE);
    const inline = this.config.text(KEYS);
    if (path === null) return inline?.split(",") ?? [];
    if (inline !== null) {
      throwConfigError(KEYS, `cannot be combined with ${KEYS_FILE}; set only one of them`);
    }
    const { files } = this.environment;
    try {
      if (files === systemFiles && isWorldReadable(path)) {
        throwConfigError(KEYS_FILE, `${path} is world-readable; restrict it with \`chmod 600\``);
      }
      return decodeTextLeniently(files.readFile(path)).split("\n");
    } catch (error) {
      if (error instanceof ConfigError) throw error;
      return throwConfigError(KEYS_FILE, `cannot read ${path}: ${(error as Error).message}`);
    }
  }

  private parse(entries: readonly string[]): EncryptionKeys {
    try {
      return parseEncryptionKeys(entries);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return throwConfigError(this.hasFile ? KEYS_FILE : KEYS, error.message);
    }
  }

  /**
   * Reloads the keys if they have changed. If the new keys are invalid, the old ones stay in use.
   */
  reload(): void {
    const { logger } = this.environment;
    try {
      const entries = this.read();
      if (entries.join("\n") === this.entries.join("\n")) return;
      const keys = this.parse(entries);
      this.cipher.use(keys);
      this.entries = entries;
      logger.info("reloaded encryption keys", {
        current: keys.currentId,
        keys: [...keys.byId.keys()],
      });
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const reason = error.message;
      logger.warn("failed to reload encryption keys; keeping the previous keys", { reason });
    }
  }
}

function throwConfigError(key: string, problem: string): never {
  throw new ConfigError(key, `${key}: ${problem}`);
}
