import { inNextIteration } from "../../lib/async/clock.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import type { LogConfig } from "../log/log_config.ts";
import { appendLayout } from "./log_layout.ts";
import { TestManager } from "./test_manager.ts";

/** Resolves once all work that needs neither the clock nor a delayed disk is complete. */
export const idle = (): Promise<void> => new Promise((resolve) => inNextIteration(resolve));

/** Returns a node with the directories /a and /b, and the log t-0 in /a. See `log_layout.ts`. */
export function nodeWithLog(layout: string, config?: Partial<LogConfig>) {
  const test = new TestManager(new MemoryFiles(), ["/a", "/b"]);
  const { files, manager, manager: { directories: [a, b] } } = test;
  const log = test.open("t", 0, config);
  appendLayout({ files, log }, layout);
  return { test, files, manager, log, a, b };
}
