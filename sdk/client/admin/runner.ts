/** Runs admin calls. Each has exclusive connections, so that closing them stops only that call. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { ClientContext } from "../context.ts";
import { traces } from "../diagnostics.ts";
import { Session } from "./session.ts";

/** Further calls wait in their order. This bounds the connections to each broker. */
export const CONCURRENT_CALLS_MAX = 8;

type Attempt<T> = (session: Session) => Promise<T>;

export class Runner {
  private readonly idle: ClusterClient[] = [];
  private readonly waiting = new Set<() => void>();
  private running = 0;

  constructor(private readonly context: ClientContext) {}

  /** Repeats `attempt` after retriable errors. */
  run<T>(operation: string, signal: AbortSignal | undefined, attempt: Attempt<T>): Promise<T> {
    const { context, waiting } = this;
    const result = Promise.withResolvers<T>();
    let session: Session | undefined;
    let isFinished = false;
    const begin = () => {
      // Only whole attempts are retried, so that each starts from current metadata.
      const cluster = this.idle.pop() ?? context.connect({ retryTimeoutMs: 0 });
      session = new Session(cluster);
      cluster.withRetries(() => attempt(session!), Infinity).finally(() => {
        isFinished = true;
        if (!cluster.isClosed) this.idle.push(cluster);
        this.running--;
        this.admit();
      }).then(result.resolve, result.reject);
    };
    const call = () =>
      context.call(operation, {
        signal,
        start: () => {
          waiting.add(begin);
          this.admit();
          return result.promise;
        },
        abandon: () => {
          waiting.delete(begin);
          if (!isFinished) session?.cluster.close();
          return session?.mayHaveChanged ? "repeatable" : "failed";
        },
      });
    const { clientId } = context;
    return traces.admin.hasSubscribers ? traces.admin.run({ clientId, operation }, call) : call();
  }

  private admit(): void {
    for (const begin of this.waiting) {
      if (this.running === CONCURRENT_CALLS_MAX) return;
      this.waiting.delete(begin);
      this.running++;
      begin();
    }
  }
}
