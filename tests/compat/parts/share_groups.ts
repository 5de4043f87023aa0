/**
 * `share_groups`: third-party share consumers (KIP-932), failover, and a log directory with share
 * state that moves between the brokers. `COMPAT_SHARE_SECTIONS=clients,failover` selects sections.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import { handOverShareState, type ShareRound } from "../directories/share_state.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { checkFranzGo, checkJava, checkLibrdkafka, CLIENT_CONFIGS } from "../share/clients.ts";
import { compareDeadLetters } from "../share/dead_letters.ts";
import { shareFailover } from "../share/failover.ts";

/** At small size, one of the quick sections runs, and none of the slow ones. */
const QUICK = ["clients", "directory"];
const SLOW = ["franz-go", "failover", "dead-letters"];

/** The first three rounds run at small size. */
const ROUNDS: readonly ShareRound[] = [
  { by: "Kafka", end: "kill" },
  { by: "Takhin", end: "kill" },
  { by: "Kafka", end: "stop" },
  { by: "Takhin", end: "stop" },
  { by: "Kafka", end: "stop" },
];
const ROUNDS_SMALL = 3;

export async function shareGroups(report: Report, tools: KafkaTools): Promise<void> {
  const sections = new Set(
    Deno.env.get("COMPAT_SHARE_SECTIONS")?.split(",") ??
      [...report.sample(QUICK, 1), ...report.sample(SLOW, 0)],
  );
  const directory = await emptyDirectory(dataDirectory("share_groups"));
  if (sections.has("clients") || sections.has("franz-go")) {
    await using broker = await BrokerUnderTest.start(joinPath(directory, "single"), CLIENT_CONFIGS);
    if (sections.has("clients")) await checkJava(broker.bootstrap, report);
    if (sections.has("clients")) await checkLibrdkafka(broker.bootstrap, report);
    if (sections.has("franz-go")) await checkFranzGo(broker.bootstrap, directory, report);
    await broker.stop();
  }
  if (sections.has("directory")) {
    const rounds = report.isSmall ? ROUNDS.slice(0, ROUNDS_SMALL) : ROUNDS;
    if (report.isSmall) report.notRun(`rounds ${ROUNDS_SMALL + 1} and later`);
    await handOverShareState(joinPath(directory, "handover"), rounds, report);
  }
  if (sections.has("dead-letters")) {
    await compareDeadLetters(joinPath(directory, "dead-letters"), report);
  }
  if (sections.has("failover")) await shareFailover(joinPath(directory, "failover"), report, tools);
}
