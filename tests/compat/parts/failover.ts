/**
 * `failover`: runs the `transactions` and `groups` scenarios on a three-node cluster. Each kill
 * hits a different node, with the partitions, groups and transactions that it leads at the time.
 * Each restart is a rolling restart.
 *
 * `COMPAT_FAILOVER_KINDS` selects the group clients. The environment variables of `transactions`
 * also apply.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { CLIENT_KINDS } from "../groups/kinds.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { checkClient } from "./groups.ts";
import { moveRecords } from "./transactions.ts";

const NODES = 3;

/** Covers both group protocols and the major clients. */
const KINDS = Deno.env.get("COMPAT_FAILOVER_KINDS")?.split(",") ??
  ["kafkajs round-robin", "confluent-kafka consumer", "java cooperative-sticky", "java consumer"];

export async function failover(report: Report, tools: KafkaTools): Promise<void> {
  const scenarios = report.sample(["transactions", "groups"], 1);
  if (scenarios.includes("transactions")) {
    await moveRecords("failover/transactions", NODES, report, tools);
  }
  if (!scenarios.includes("groups")) return;
  const chosen = CLIENT_KINDS.filter(({ name }) => KINDS.includes(name));
  for (const kind of report.sample(chosen, 1, ({ name }) => name)) {
    const directory = joinPath(dataDirectory("failover"), kind.name.replaceAll(" ", "-"));
    await checkClient(kind, NODES, await emptyDirectory(directory), report, tools);
  }
}
