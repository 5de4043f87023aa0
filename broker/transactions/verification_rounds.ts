/**
 * A client whose epoch grows with every transaction goes on as soon as the last one is decided, and its
 * next records may overtake the markers. So the coordinator is asked again where it is still busy with that
 * (`add.partitions.to.txn.retry.backoff.ms`), or where a marker has come in since it was asked: guards of
 * before the marker are good no more. An epoch says which transaction records belong to, so a later question
 * lets in nothing of an earlier one; without epochs of their own there is only one question.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, pause } from "../../lib/async/clock.ts";
import { bumpsEpoch, type TransactionSupport } from "./add_partitions_to_txn_manager.ts";

/** What one question has come to. */
export type Round = "final" | "busy" | "outdated";

export async function verifyInRounds(
  support: TransactionSupport,
  { config, clock }: { readonly config: BrokerConfig; readonly clock: Clock },
  ask: () => Promise<Round>,
): Promise<void> {
  let round = await ask();
  if (!bumpsEpoch(support)) return;
  const deadline = clock.monotonic() + Math.min(
    config.number("add.partitions.to.txn.retry.backoff.max.ms"),
    config.number("request.timeout.ms"),
  );
  while (round !== "final") {
    if (round === "busy") {
      if (clock.monotonic() >= deadline) return;
      await pause(clock, config.number("add.partitions.to.txn.retry.backoff.ms"));
    }
    round = await ask(); // At once where a marker has come in: there is one for each transaction.
  }
}
