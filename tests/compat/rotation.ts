/** Deterministic rotation by commit hash. */

/** Rotates a list by an amount that depends on the commit. */
export function rotated<T>(items: readonly T[], head: string): T[] {
  const start = items.length === 0 ? 0 : Number.parseInt(head.slice(0, 8), 16) % items.length;
  return [...items.slice(start), ...items.slice(0, start)];
}
