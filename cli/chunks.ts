/** A list in runs of at most `count`, for requests that may not have any length. */
export function* pieces<T>(all: readonly T[], count: number): Generator<T[]> {
  for (let at = 0; at < all.length; at += count) yield all.slice(at, at + count);
}
