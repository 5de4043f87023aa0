/** The arguments of `kafka-storage format`, which the node applies when it formats its directory (ADR 31). */
import { type Draft, reject } from "./draft.ts";
import type { ImageFiles } from "./image.ts";

export const FORMAT_COMMAND = "kafka-storage format";

/** The first line is the cluster ID, and each other line is a user. */
export const FORMAT_FILE = "/etc/confluent/docker/format-request";

const USERS = "initial.users";

export interface FormatRequest {
  readonly clusterId: string;
  /** SCRAM users, as `NAME:PASSWORD`. */
  readonly users: readonly string[];
}

export function writeFormatRequest(files: ImageFiles, { clusterId, users }: FormatRequest): void {
  const text = `${[clusterId, ...users].join("\n")}\n`;
  Deno.writeTextFileSync(files.resolve(FORMAT_FILE), text, { mode: 0o600 });
}

/** Returns null if the command has not run. Throws `ConfigError`. */
export function readFormatRequest(files: ImageFiles): FormatRequest | null {
  if (!files.exists(FORMAT_FILE)) return null;
  const [clusterId, ...users] = files.read(FORMAT_FILE, FORMAT_COMMAND).split("\n");
  if (clusterId === "") reject(FORMAT_FILE, "the cluster ID is missing; delete this file");
  return { clusterId, users };
}

export function addFormatUsers(draft: Draft, { users }: FormatRequest): void {
  if (users.length === 0) return;
  if (draft.entries.has(USERS)) {
    reject(FORMAT_COMMAND, `${draft.originOf(USERS)} also sets users; remove it or --add-scram`);
  }
  draft.set(USERS, users.join(";"), FORMAT_COMMAND);
}
