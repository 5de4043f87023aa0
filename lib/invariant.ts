/** Runtime assertions for conditions that only a bug can break. Input from disks, peers and clients needs an ordinary error. */

export class InvariantError extends Error {
  override readonly name: string = "InvariantError";
}

/**
 * Throws {@linkcode InvariantError} unless `condition` holds. `rule` states what must be true. Pass the compared numbers as
 * `left` and `right` instead of formatting them, so that a passing check allocates nothing.
 */
export function invariant(
  condition: boolean,
  rule: string,
  left?: number,
  right?: number,
): asserts condition {
  if (condition) return;
  const values = [left, right].filter((value) => value !== undefined).join(" and ");
  const detail = values === "" ? rule : `${rule} (got ${values})`;
  throw new InvariantError(`Invariant violated: ${detail}. This is a bug; please report it`);
}
