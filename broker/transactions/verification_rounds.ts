/**
 * Retries transaction verification. A producer that bumps its epoch with every transaction
 * continues as soon as the previous one is prepared, so its next records may arrive before the
 * markers. Verification is retried if the coordinator is still completing that transaction
 * (`add.partitions.to.txn.retry.backoff.ms`), or if a marker arrived in the meantime and
 * invalidated the verification guard. The epoch identifies the transaction, so a retry cannot admit
 * records of an earlier one. Without epoch bumps there is only one attempt.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { bumpsEpoch, type TransactionSupport } from "./add_partitions_to_txn_manager.ts";

/** The outcome of one verification attempt. */
export type Round = "final" | "busy" | "outdated";

export async function verifyInRounds(
  support: TransactionSupport,
  { config, clock }: { readonly config: BrokerConfig; readonly clock: Clock },
  attempt: () => Promise<Round>,
): Promise<void> {
  let round = await attempt();
  if (!bumpsEpoch(support)) return;
  const deadline = clock.monotonic() + Math.min(
    config.number("add.partitions.to.txn.retry.backoff.max.ms"),
    config.number("request.timeout.ms"),
  );
  while (round !== "final") {
    if (round === "busy") {
      if (clock.monotonic() >= deadline) return;
      await sleep(clock, config.number("add.partitions.to.txn.retry.backoff.ms"));
    }
    round = await attempt(); // No backoff after a marker, because each transaction has only one.
  }
}
