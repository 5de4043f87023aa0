/** A module that is imported on first use. */
import { afterForcedIoPoll, sleep, systemClock } from "../async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../fs/descriptor_retry.ts";
import { isOutOfResources } from "../fs/files.ts";

/** The runtime reads one module at a time, but other threads open files meanwhile. */
const SPARE_DESCRIPTORS_MIN = 4;

function hasSpareDescriptors(): boolean {
  using files = new DisposableStack();
  try {
    for (let i = 0; i < SPARE_DESCRIPTORS_MIN; i++) files.use(Deno.openSync("/dev/null"));
    return true;
  } catch (error) {
    // Other errors, such as a missing device, do not affect an import.
    return !isOutOfResources(error);
  }
}

const failureListeners = new Set<(cause: unknown) => void>();

/** Calls `listener` if this process fails to load its own code. Returns a function that unsubscribes. */
export function onLoadFailure(listener: (cause: unknown) => void): () => void {
  failureListeners.add(listener);
  return () => void failureListeners.delete(listener);
}

export function reportLoadFailure(cause: unknown): void {
  for (const listener of failureListeners) listener(cause);
}

export class LazyModule<T> {
  private exports: T | null = null;
  private loading: Promise<T> | null = null;

  /** The `dependencies` are loaded first, each in a separate import. */
  constructor(
    private readonly importModule: () => Promise<T>,
    private readonly dependencies: readonly LazyModule<unknown>[] = [],
  ) {}

  get isLoaded(): boolean {
    return this.exports !== null;
  }

  /** Returns the exports. Throws unless the module is loaded. */
  get(): T {
    if (this.exports === null) throw new Error(`module is not loaded: ${this.importModule}`);
    return this.exports;
  }

  /** Supplies the module from a static import, so that nothing has to wait for it. */
  provide(exports: T): void {
    this.exports = exports;
    this.loading = Promise.resolve(exports);
  }

  /** Imports the module once. Callers resume in the order of their calls. */
  load(): Promise<T> {
    return this.loading ??= this.importWhenPossible();
  }

  /** The runtime caches a failed import until the process exits, so it cannot be retried. */
  private async importWhenPossible(): Promise<T> {
    for (const dependency of this.dependencies) await dependency.load();
    // Consecutive imports would block the event loop as if they were one. After an import, a timer
    // alone fires without a poll, and a response takes further iterations.
    await new Promise<void>(afterForcedIoPoll);
    await sleep(systemClock, 1);
    while (!hasSpareDescriptors()) await sleep(systemClock, DESCRIPTOR_BACKOFF_MS);
    return this.exports = await this.importModule().catch((error) => {
      reportLoadFailure(error);
      throw error;
    });
  }
}
