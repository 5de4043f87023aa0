/** Kafka's tools wait for a broker that is still starting, and init containers rely on that. */
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { InputError } from "../../command.ts";

/** Kafka's `default.api.timeout.ms`. */
const TIMEOUT_SECONDS_DEFAULT = 60;
const POLL_MS = 250;

type Metadata = Awaited<ReturnType<ClusterClient["metadata"]>>;

/** Returns the cluster's metadata once it lists enough brokers. Throws `InputError` on timeout. */
export async function waitForBrokers(
  cluster: ClusterClient,
  count = 1,
  timeoutSeconds = TIMEOUT_SECONDS_DEFAULT,
): Promise<Metadata> {
  const deadline = performance.now() + timeoutSeconds * 1000;
  for (;;) {
    let reason: string;
    try {
      const metadata = await cluster.metadata([]);
      if (metadata.brokers.length >= count) return metadata;
      reason = `only ${metadata.brokers.length} of ${count} brokers are available`;
    } catch (error) {
      if (!isRetriableError(error)) throw error;
      reason = error.message;
    }
    if (performance.now() >= deadline) {
      throw new InputError(`timed out after ${timeoutSeconds} s: ${reason}`);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}
