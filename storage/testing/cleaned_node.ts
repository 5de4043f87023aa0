/** Helpers for testing a node with compacted logs. */
import { inNextIteration } from "../../lib/async/clock.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogConfig } from "../log/log_config.ts";
import { keyedBatch, textsIn } from "./cleaning.ts";
import { bytesOf } from "./test_log.ts";
import { CLEANER_BACKOFF_MS, TestManager } from "./test_manager.ts";

export const COMPACTED: Partial<LogConfig> = { compact: true, delete: false, segmentMs: 1000 };
export const CHECKPOINT = "/data/cleaner-offset-checkpoint";

export function started(node = new TestManager()): TestManager {
  node.manager.start();
  return node;
}

/** Appends a segment with one batch, written as `a=1 b=1`. */
export function segment(node: TestManager, log: PartitionLog, texts: string): void {
  node.clock.advance(2000);
  const batch = keyedBatch(texts.split(" "), { timestamp: node.clock.now() });
  log.appendAsLeader(batch.bytes, 0, "client");
  node.endIteration();
  log.raiseHighWatermark(Infinity);
}

export function fill(node: TestManager, log: PartitionLog, ...segments: string[]): void {
  for (const texts of segments) segment(node, log, texts);
}

/** Advances the clock so that the log cleaner runs one pass. */
export async function pass(node: TestManager, ms = CLEANER_BACKOFF_MS): Promise<void> {
  node.clock.advance(ms);
  await new Promise<void>((resolve) => inNextIteration(resolve));
}

export function texts(log: PartitionLog): string[] {
  const all: string[] = [];
  for (const { baseOffset } of [...log.segments.closed, { baseOffset: log.activeSegmentOffset }]) {
    const from = Math.max(baseOffset, log.logStartOffset);
    all.push(...textsIn(bytesOf(log.read(from, 1 << 20, Infinity, true))));
  }
  return [...new Set(all)];
}

export const errors = (node: TestManager) =>
  node.lines.filter(({ level }) => level === "error").map(({ message, fields }) => [
    message,
    fields?.log ?? fields?.directory,
  ]);

export const fileNames = (node: TestManager, topic = "t") =>
  node.files.list(`/data/${topic}-0`).map(({ name }) => name);
