/** Change notifications for a partition. */

export interface Watcher<T> {
  partitionChanged(partition: T): void;
}

/**
 * Fetches do not read idle partitions, so every change that can alter the result of a read, or the effect
 * of a follower's fetch, must call `notify`.
 */
export class Watchable {
  /** Created on demand, because most partitions of a large node have no watchers. */
  private watchers: Set<Watcher<this>> | null = null;
  /** The number of notifications so far. A reader compares it to detect changes that it was not watching for. */
  changeCount = 0;

  watch(watcher: Watcher<this>): void {
    this.watchers ??= new Set();
    this.watchers.add(watcher);
  }

  unwatch(watcher: Watcher<this>): void {
    this.watchers?.delete(watcher);
  }

  /** For a change in the middle of an operation, whose intermediate state watchers must not read. */
  notifySoon(): void {
    if (this.watchers?.size) queueMicrotask(() => this.notify());
    else this.changeCount++;
  }

  notify(): void {
    this.changeCount++;
    if (this.watchers === null) return;
    for (const watcher of this.watchers) watcher.partitionChanged(this);
  }
}
