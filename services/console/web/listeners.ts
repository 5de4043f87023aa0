/** Who is told when something changes that is kept outside of components. */
export class Listeners {
  private readonly all = new Set<() => void>();

  get size(): number {
    return this.all.size;
  }

  /** As `useSyncExternalStore` takes it. Returns what ends it. */
  readonly subscribe = (listener: () => void): () => void => {
    this.all.add(listener);
    return () => this.all.delete(listener);
  };

  readonly tell = (): void => {
    for (const listener of this.all) listener();
  };
}
