/**
 * Resolves after `ms` milliseconds. Unlike the system clock's timers, this one keeps the process
 * alive.
 */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
