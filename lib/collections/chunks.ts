/** Splits a list into chunks of at most `count` items, to bound the size of requests. */
export function* chunks<T>(all: readonly T[], count: number): Generator<T[]> {
  for (let at = 0; at < all.length; at += count) yield all.slice(at, at + count);
}
