/** What a task knows of its cluster's last restore, after which lost offsets are assigned to new records. */
import { shellWord } from "../../lib/text/printable.ts";
import type { RecordOrigin } from "./record.ts";

type Partition = Omit<RecordOrigin, "offset">;

export interface Restore {
  readonly id: string;
  readonly previousId?: string;
  /** Where the restored logs ended, by topic and partition. It omits topics that were created later. */
  readonly endOffsets: ReadonlyMap<string, readonly number[]>;
  /** Whether an operator has created the connector since the restore, or has started it despite its task's own checks. */
  readonly isConfirmed: boolean;
}

export function restoredEnd(restore: Restore, { topic, partition }: Partition): number {
  return restore.endOffsets.get(topic)?.[partition] ?? 0;
}

/** Returns the ID of a restore that distinguishes the record from lost ones with the same offset. */
export function restoreIdAt(
  restore: Restore | undefined,
  origin: RecordOrigin,
): string | undefined {
  if (restore === undefined) return undefined;
  return origin.offset < restoredEnd(restore, origin) ? restore.previousId : restore.id;
}

export function restartCommand(connector: string): string {
  return `\`takhin connector restart ${shellWord(connector)}\``;
}

/** The commands that make a source start as if it were new. */
export function resetCommands(connector: string): string {
  const name = shellWord(connector);
  return whileStopped(name, `takhin connector reset-offsets ${name} --execute`);
}

/** The commands that store a source's offsets again, which confirms them after a restore. */
export function confirmCommands(connector: string): string {
  const name = shellWord(connector);
  const store = `takhin connector set-offsets ${name} - --execute`;
  return whileStopped(name, `takhin connector offsets ${name} --json | ${store}`);
}

function whileStopped(name: string, command: string): string {
  return `\`takhin connector stop ${name} --wait && ${command} && takhin connector resume ${name}\``;
}
