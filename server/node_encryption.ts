/** The keys of topics that are encrypted at rest: where they come from, and which are not there. */
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { fastestAead } from "../lib/crypto/aead.ts";
import { every, type Timer } from "../lib/async/clock.ts";
import { isPublic } from "../lib/fs/file_permissions.ts";
import { systemFiles } from "../lib/fs/files.ts";
import { RareWarning } from "../lib/logging/rate_limited_warning.ts";
import { BatchCipher } from "../storage/encryption/batch_cipher.ts";
import { type EncryptionKeys, parseEncryptionKeys } from "../storage/encryption/encryption_keys.ts";
import type { MissingKeyError } from "../storage/encryption/missing_key.ts";
import type { Environment } from "./environment.ts";

const KEYS = "takhin.encryption.keys";
const KEYS_FILE = "takhin.encryption.keys.file";

/** How often the file with the keys is looked at, in milliseconds. */
const RENEWAL_MS = 60_000;

export class NodeEncryption {
  readonly cipher: BatchCipher;
  private entries: readonly string[];
  private timer: Timer | null = null;

  /** Throws `ConfigError` for keys that cannot be used. */
  constructor(private readonly config: BrokerConfig, private readonly environment: Environment) {
    const { random, logger, clock } = environment;
    const message = "records are encrypted, and the key is not there";
    const warning = new RareWarning(message, logger, clock);
    const mismatch = new RareWarning(
      "failed to decrypt records: wrong encryption key",
      logger,
      clock,
    );
    const onMissing = ({ keyId }: MissingKeyError) =>
      warning.tell({ key: keyId ?? "(none is there)", remedy: `add it to ${KEYS_FILE}` });
    const remedy =
      `restore the key's original value in ${KEYS_FILE}; if it is unchanged, the batch was altered`;
    const onMismatch = (key: string) => mismatch.tell({ key, remedy });
    this.cipher = new BatchCipher(random, onMissing, fastestAead, onMismatch);
    this.entries = this.read();
    this.cipher.use(this.parse(this.entries));
  }

  private get hasFile(): boolean {
    return this.config.text(KEYS_FILE) !== null;
  }

  /** Follows the file with the keys from now on. */
  start(): void {
    if (this.hasFile) this.timer = every(this.environment.clock, RENEWAL_MS, () => this.renew());
  }

  stop(): void {
    this.timer?.cancel();
  }

  private read(): readonly string[] {
    const path = this.config.text(KEYS_FILE);
    const given = this.config.text(KEYS);
    if (path === null) return given?.split(",") ?? [];
    if (given !== null) refuse(KEYS, `set either it or ${KEYS_FILE}`);
    const { files } = this.environment;
    try {
      if (files === systemFiles && isPublic(path)) {
        refuse(KEYS_FILE, `everybody on this machine may read ${path}: \`chmod 600\` it`);
      }
      return new TextDecoder().decode(files.readFile(path)).split("\n");
    } catch (error) {
      if (error instanceof ConfigError) throw error;
      return refuse(KEYS_FILE, `cannot read ${path}: ${(error as Error).message}`);
    }
  }

  private parse(entries: readonly string[]): EncryptionKeys {
    try {
      return parseEncryptionKeys(entries);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      return refuse(this.hasFile ? KEYS_FILE : KEYS, error.message);
    }
  }

  /** Takes over keys that have changed; where they cannot be used, the old ones stay. */
  renew(): void {
    const { logger } = this.environment;
    try {
      const entries = this.read();
      if (entries.join("\n") === this.entries.join("\n")) return;
      const keys = this.parse(entries);
      this.cipher.use(keys);
      this.entries = entries;
      logger.info("new keys for encrypted topics are in use", {
        current: keys.currentId,
        keys: [...keys.byId.keys()],
      });
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const reason = error.message;
      logger.warn("new keys for encrypted topics cannot be used; the old ones stay", { reason });
    }
  }
}

function refuse(key: string, problem: string): never {
  throw new ConfigError(key, `${key}: ${problem}`);
}
