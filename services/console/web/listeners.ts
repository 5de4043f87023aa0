/** The subscribers of a store that lives outside React. */
export class Listeners {
  private readonly all = new Set<() => void>();

  get size(): number {
    return this.all.size;
  }

  /** The `subscribe` argument of `useSyncExternalStore`. Returns a function that unsubscribes. */
  readonly subscribe = (listener: () => void): () => void => {
    this.all.add(listener);
    return () => this.all.delete(listener);
  };

  readonly notify = (): void => {
    for (const listener of this.all) listener();
  };
}
