/** A node's configuration while the rules of Kafka's images complete it. */
import { ConfigError } from "../../config/parse.ts";
import { originText, type RawConfigEntry } from "../config/sources.ts";
import { CONTAINER_VARIABLE, type Environment, type ImageFiles } from "./image.ts";

export interface Listener {
  /** In upper case. */
  readonly name: string;
  readonly host: string;
  readonly port: string;
}

export interface DraftContext {
  readonly environment: Environment;
  readonly files: ImageFiles;
  /** The entries from Kafka's variables and mounted files, as opposed to Takhin's own sources. */
  readonly kafkaEntries: ReadonlySet<RawConfigEntry>;
  readonly warn: (message: string) => void;
}

const LISTENER = /^([^:]+):\/\/(.*):(\d+)$/;

export class Draft {
  readonly environment: Environment;
  readonly files: ImageFiles;
  readonly warn: (message: string) => void;
  private readonly kafkaEntries: ReadonlySet<RawConfigEntry>;

  constructor(readonly entries: Map<string, RawConfigEntry>, context: DraftContext) {
    this.environment = context.environment;
    this.files = context.files;
    this.warn = context.warn;
    this.kafkaEntries = context.kafkaEntries;
  }

  /** Returns the trimmed value, or an empty string if the key is unset. */
  get(key: string): string {
    return this.entries.get(key)?.value.trim() ?? "";
  }

  list(key: string): string[] {
    return splitList(this.get(key));
  }

  /** Returns the trimmed value, or an empty string if the variable is unset. */
  variable(name: string): string {
    return this.environment[name]?.trim() ?? "";
  }

  /** Whether any setting was written for one of Kafka's images. */
  get hasKafkaSettings(): boolean {
    return this.kafkaEntries.size > 0;
  }

  isFromKafka(key: string): boolean {
    const entry = this.entries.get(key);
    return entry !== undefined && this.kafkaEntries.has(entry);
  }

  /** Whether a `TAKHIN_` variable or `--set` sets the key. Those override everything else. */
  isOverridden(key: string): boolean {
    const origin = this.entries.get(key)?.origin;
    if (origin === undefined || origin.name === CONTAINER_VARIABLE) return false;
    return origin.source === "flag" ||
      (origin.source === "environment" && origin.name.startsWith("TAKHIN_"));
  }

  /** Sets a key as an environment variable would, so it overrides only files and Kafka's variables. */
  set(key: string, value: string, variable = CONTAINER_VARIABLE): void {
    if (this.isOverridden(key)) return;
    this.entries.set(key, { key, value, origin: { source: "environment", name: variable } });
  }

  setDefault(key: string, value: string, variable = CONTAINER_VARIABLE): void {
    if (!this.entries.has(key)) this.set(key, value, variable);
  }

  /** The variable, or the file and line, that sets a key. */
  originOf(key: string): string {
    const origin = this.entries.get(key)?.origin;
    return origin === undefined ? key : originText(origin);
  }

  /** Omits malformed entries, which the node's own validation reports. */
  listeners(key = "listeners"): Listener[] {
    return this.list(key).flatMap((text) => {
      const [, name, host, port] = LISTENER.exec(text) ?? [];
      return name === undefined ? [] : [{ name: name.toUpperCase(), host, port }];
    });
  }

  get controllerListeners(): string[] {
    return this.list("controller.listener.names").map((name) => name.toUpperCase());
  }

  hasRole(role: "broker" | "controller"): boolean {
    const roles = this.list("process.roles");
    return roles.length === 0 || roles.includes(role);
  }

  /** The security protocol of each listener that this node binds or connects to. */
  get protocols(): ReadonlyMap<string, string> {
    const mapped = new Map(
      this.list("listener.security.protocol.map").map((entry) => {
        const [name, protocol = ""] = entry.toUpperCase().split(/\s*:\s*/);
        return [name, protocol];
      }),
    );
    const names = [...this.listeners().map(({ name }) => name), ...this.controllerListeners];
    return new Map(names.map((name) => [name, mapped.get(name) ?? name]));
  }

  get usesTls(): boolean {
    return [...this.protocols.values()].some((each) => each === "SSL" || each === "SASL_SSL");
  }
}

/** Splits a comma-separated value that may have spaces around its elements. */
export function splitList(text: string): string[] {
  return text.split(",").map((each) => each.trim()).filter((each) => each !== "");
}

/** Throws `ConfigError` for a variable, or for another source of a setting. */
export function reject(source: string, problem: string): never {
  throw new ConfigError("environment", `${source}: ${problem}`);
}
