/** Loads and reloads the keys for encryption at rest, and warns about missing keys. */
import { ConfigResourceType, type MetadataImage } from "../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ConfigError } from "../config/parse.ts";
import { fastestAead } from "../lib/crypto/aead.ts";
import type { Timer } from "../lib/async/clock.ts";
import { isWorldReadable } from "../lib/fs/file_permissions.ts";
import { systemFiles } from "../lib/fs/files.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../lib/logging/rate_limited_warning.ts";
import type { PeerConnections } from "../peers/peer_connections.ts";
import { ErrorCode, errorMessage } from "../protocol/errors.ts";
import { reportKey } from "../protocol/node_report.ts";
import { ReloadFailures } from "../security/reload_failures.ts";
import { BatchCipher } from "../storage/encryption/batch_cipher.ts";
import {
  type EncryptionKeys,
  keyFingerprint,
  parseEncryptionKeys,
} from "../storage/encryption/encryption_keys.ts";
import type { MissingKeyError } from "../storage/encryption/missing_key.ts";
import type { Environment } from "./environment.ts";
import { decodeTextLeniently } from "../lib/text/text_encoding.ts";

const KEYS = "takhin.encryption.keys";
const KEYS_FILE = "takhin.encryption.keys.file";

/** How often the key file is checked for changes. */
const RELOAD_INTERVAL_MS = 60_000;
/** The same, while a new key waits for other brokers. */
const PENDING_INTERVAL_MS = 2_000;

const CREDENTIAL = "the encryption keys";

export class NodeEncryption {
  readonly cipher: BatchCipher;
  private entries: readonly string[];
  private timer: Timer | null = null;
  /** The keys that may change, because another broker lacks them or they failed to decrypt. */
  private readonly replaceable = new Set<string>();
  /** The keys that were loaded at startup or have been current. */
  private readonly used: Set<string | null>;
  /** Null unless the broker is running. */
  private cluster: { image(): MetadataImage; readonly brokers: PeerConnections } | null = null;

  /** Throws `ConfigError` if the keys are invalid. */
  constructor(
    private readonly config: BrokerConfig,
    private readonly environment: Pick<Environment, "files" | "clock" | "random"> & {
      readonly logger: LogOutput;
    },
    private readonly failures = new ReloadFailures(),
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
    const onMismatch = (key: string) => {
      this.replaceable.add(key);
      mismatch.log({ key, remedy });
    };
    this.cipher = new BatchCipher(random, onMissing, fastestAead, onMismatch);
    this.entries = this.read();
    this.cipher.use(this.parse(this.entries));
    this.used = new Set(this.cipher.keysInUse.byId.keys());
  }

  private get hasFile(): boolean {
    return this.config.text(KEYS_FILE) !== null;
  }

  /** Starts polling the key file. */
  start(image: () => MetadataImage, brokers: PeerConnections): void {
    this.cluster = { image, brokers };
    this.reload();
  }

  stop(): void {
    this.cluster = null;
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
    if (!this.hasFile) return;
    this.reloadAfter(RELOAD_INTERVAL_MS);
    try {
      const entries = this.read();
      const keys = this.parse(entries);
      const { currentId } = this.cipher.keysInUse;
      if (entries.join("\n") !== this.entries.join("\n")) {
        this.requireKeysInUse(keys, entries);
        this.use(keys.byId.has(currentId ?? "") ? { ...keys, currentId } : keys);
        this.entries = entries;
      }
      if (keys.currentId === this.cipher.keysInUse.currentId) this.failures.clear(CREDENTIAL);
      else void this.activate(keys);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.report(error.message);
    }
  }

  private reloadAfter(delayMs: number): void {
    this.timer?.cancel();
    this.timer = this.cluster && this.environment.clock.schedule(delayMs, () => this.reload());
  }

  /** Records in the object store or in a backup may need any key, so only the operator can retire one. */
  private requireKeysInUse({ byId }: EncryptionKeys, entries: readonly string[]): void {
    for (const [id, key] of this.cipher.keysInUse.byId) {
      const next = byId.get(id);
      if (next?.toHex() === key.toHex() || this.replaceable.has(id)) continue;
      if (!next && entries.some((entry) => entry.trim() === `# retired ${id}`)) continue;
      const remedy = `restore it or, if no record needs it, replace it with "# retired ${id}"`;
      throwConfigError(KEYS_FILE, `key ${id} is missing or has changed; ${remedy}`);
    }
  }

  /** Encrypts with a new key only once every broker that could become a leader can decrypt with it. */
  private async activate(keys: EncryptionKeys): Promise<void> {
    const { cluster, timer, config } = this;
    if (cluster === null) return;
    const id = keys.currentId!;
    const fingerprint = keyFingerprint([id, keys.byId.get(id)!]);
    const unverified: number[] = [];
    for (const broker of cluster.image().brokers.values()) {
      if (broker.fenced || broker.id === config.number("node.id")) continue;
      const problem = await keyReportOf(cluster.brokers, broker.id).then((report) => {
        if (report === "") unverified.push(broker.id);
        if (report === "" || report.includes(fingerprint)) return null;
        return "it has no such key, or another value; give all brokers the same file";
      }, String);
      // A later reload supersedes this one.
      if (timer !== this.timer || this.cluster === null) return;
      if (problem === null) continue;
      this.reloadAfter(PENDING_INTERVAL_MS);
      if (!this.used.has(id)) this.replaceable.add(id);
      return this.report(`key ${id} is waiting for broker ${broker.id}: ${problem}`);
    }
    if (unverified.length > 0) {
      const message = "brokers of an earlier release cannot confirm the new encryption key";
      this.environment.logger.warn(message, { key: id, brokers: unverified });
    }
    this.use(keys);
    this.failures.clear(CREDENTIAL);
  }

  private use(keys: EncryptionKeys): void {
    this.cipher.use(keys);
    this.used.add(keys.currentId);
    this.replaceable.clear();
    const fields = { current: keys.currentId, keys: [...keys.byId.keys()] };
    this.environment.logger.info("reloaded encryption keys", fields);
  }

  private report(reason: string): void {
    const message = "failed to reload encryption keys; keeping the previous keys";
    if (this.failures.report(CREDENTIAL, reason)) this.environment.logger.warn(message, { reason });
  }
}

/** An earlier release returns no report, and must not block the rotation. */
async function keyReportOf(brokers: PeerConnections, id: number): Promise<string> {
  const { DescribeConfigs } = await import("../protocol/messages/32_describe_configs.ts");
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: String(id) };
  const resources = [{ ...resource, configurationKeys: [reportKey("keys")] }];
  const { results: [result] } = await brokers.request(id, DescribeConfigs, { resources });
  if (result.errorCode !== ErrorCode.NONE) throw new Error(errorMessage(result.errorCode));
  return result.configs.map(({ value }) => value).join("");
}

function throwConfigError(key: string, problem: string): never {
  throw new ConfigError(key, `${key}: ${problem}`);
}
