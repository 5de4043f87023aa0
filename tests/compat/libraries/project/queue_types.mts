/** Type-checked against the installed package, without Node's or Deno's types. */
import { AcknowledgementError, type Job, Queue, type Worker } from "takhin/queue";

const queue = new Queue<{ to: string }>("emails", { tls: true });

// @ts-expect-error The data must have the queue's type.
await queue.add({ to: 1 });

// @ts-expect-error SCRAM needs a password.
new Queue("emails", { sasl: { mechanism: "SCRAM-SHA-256", username: "alice" } });

export const worker: Worker = queue.work(({ data }: Job<{ to: string }>) => data.to.length, {
  onError: (error) => error instanceof AcknowledgementError && error.outcome === "unknown",
});
