/**
 * The group scenario. While records are being produced, three members join in sequence, one leaves
 * and another joins, one is killed and replaced, and the broker is restarted gracefully and then
 * killed. Finally the group consumes and commits all records.
 */
import { messageOf } from "../../../sdk/runtime/thrown.ts";
import type { KafkaTools } from "../kafka_tools.ts";
import { CheckError, requireTrue } from "../report.ts";
import { BrokerUnderTest } from "../tested_broker.ts";
import type { Offsets } from "./events.ts";
import { Feed } from "./feed.ts";
import { Group } from "./group.ts";
import { type History, justAfter, justBefore, type Phase, sleepUntilAfter } from "./history.ts";
import type { ClientKind } from "./kinds.ts";
import type { Member } from "./member.ts";
import { endOffsets, fetchCommitted, requireAllCommitted } from "./offsets.ts";

const TOPIC = "work";
const PARTITIONS = 12;

/**
 * With the consumer protocol (KIP-848), the broker sets the session timeout and heartbeat interval;
 * these match the values that the classic members request. A killed broker can register again only
 * after its session expires, which must happen before the members' sessions do.
 */
const CONFIG = {
  "broker.session.timeout.ms": "2000",
  "broker.heartbeat.interval.ms": "500",
  "group.consumer.min.session.timeout.ms": "6000",
  "group.consumer.session.timeout.ms": "6000",
  "group.consumer.min.heartbeat.interval.ms": "500",
  // librdkafka uses this as its request timeout, and stalls if the late response had an assignment.
  "group.consumer.heartbeat.interval.ms": "1500",
};

/** The timeout and interval for polling the committed offsets of members that auto-commit. */
const COMMIT_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 100;

export interface ScenarioOptions {
  readonly kind: ClientKind;
  /** The number of nodes in the cluster. */
  readonly nodes: number;
  /** If the phases produce fewer records, the last one adds the rest as a backlog. */
  readonly recordsMin: number;
  /** An empty directory for the broker's data and all log files. */
  readonly directory: string;
  readonly tools: KafkaTools;
}

export interface Outcome {
  readonly history: History;
  /** A summary of the final kafka-consumer-groups output. */
  readonly committed: string;
}

/**
 * Runs the scenario. Throws `CheckError` or `ProgramError` with the name of the phase that failed.
 */
export async function runScenario(
  { kind, nodes, recordsMin, directory, tools }: ScenarioOptions,
): Promise<Outcome> {
  await using started = new AsyncDisposableStack();
  const broker = started.use(await BrokerUnderTest.start(directory, CONFIG, nodes));
  const { bootstrap } = broker;
  const groupId = `group-of-${kind.name.replaceAll(" ", "-")}`;
  await createTopic(broker, tools);
  const group = started.use(
    new Group({
      kind,
      bootstrap,
      group: groupId,
      topic: TOPIC,
      partitions: PARTITIONS,
      directory,
    }),
  );
  const feed = started.use(Feed.start(bootstrap, TOPIC));

  const participants = { kind, broker, group, groupId, feed, tools };
  const { phases, ends, records } = await runPhases(participants, recordsMin);
  const committed = await requireAllCommitted(broker, tools, groupId, ends);
  await broker.stop();
  const { events } = group;
  return {
    history: { partitions: PARTITIONS, records, events, phases, endOffsets: ends },
    committed,
  };
}

interface Participants {
  readonly kind: ClientKind;
  readonly broker: BrokerUnderTest;
  readonly group: Group;
  readonly groupId: string;
  readonly feed: Feed;
  readonly tools: KafkaTools;
}

/** Runs all phases in order. Returns them with the log end offsets and the number of records. */
async function runPhases(
  { kind, broker, group, groupId, feed, tools }: Participants,
  recordsMin: number,
): Promise<{ phases: Phase[]; ends: Offsets; records: number }> {
  const phases: Phase[] = [];
  const fetch = async () => {
    const at = justBefore();
    group.events.push({ type: "fetched", at, offsets: await fetchCommitted(broker, groupId) });
  };

  const members: Member[] = [];
  const joins = (number: number) =>
    runPhase(phases, `${number} joins`, "none", async (from) => {
      members[number] = group.join();
      await group.waitUntilBalanced(from);
    });
  for (const number of [1, 2, 3]) await joins(number);
  await runPhase(phases, "1 leaves", "none", async (from) => {
    if (kind.autoCommits) {
      feed.pause(true);
      await drain(group, () => endOffsets(broker, tools, TOPIC));
    }
    await group.leave(members[1]);
    feed.pause(false);
    await group.waitUntilBalanced(from);
  });
  await joins(4);
  await runPhase(phases, "2 is killed, 5 joins", "member", async (from) => {
    // Kill the member while it has consumed but uncommitted records.
    const { [2]: victim } = members;
    await group.until("member 2 consumes", () => victim.consumedAt > victim.committedAt);
    await group.kill(victim);
    await fetch();
    members[5] = group.join();
    await group.waitUntilBalanced(from);
  });
  const restarts = (name: string, restart: () => Promise<void>) =>
    runPhase(phases, name, "broker", async () => {
      await fetch();
      await restart();
      await group.waitUntilBalanced(justAfter());
      if (kind.autoCommits) {
        await waitForCommittedOffsets(broker, groupId, new Map(group.consumed));
      }
      await fetch();
    });
  await restarts("the broker is restarted", () => broker.restart());
  await restarts("the broker is killed", () => broker.killAndStart());

  let ends: Offsets = new Map();
  let records = 0;
  // A member whose session expired during the outage may find out only now.
  await runPhase(phases, "the remaining records are consumed", "broker", async () => {
    records = await feed.finish(recordsMin);
    ends = await endOffsets(broker, tools, TOPIC);
    await (kind.autoCommits
      ? waitForCommittedOffsets(broker, groupId, ends)
      : waitForReportedCommits(group, ends));
    await group.leaveAll();
  });
  return { phases, ends, records };
}

/** Runs one phase and appends it to `phases`. */
async function runPhase(
  phases: Phase[],
  name: string,
  fault: Phase["fault"],
  act: (from: number) => Promise<void>,
): Promise<void> {
  const from = phases.at(-1)?.to ?? justAfter();
  try {
    await act(from);
  } catch (error) {
    throw new CheckError(`${name}: ${messageOf(error)}`, { cause: error });
  }
  const to = justAfter();
  phases.push({ name, fault, from, to });
  await sleepUntilAfter(to);
}

async function createTopic({ bootstrap }: BrokerUnderTest, tools: KafkaTools): Promise<void> {
  const topicArgs = ["--topic", TOPIC, "--partitions", String(PARTITIONS)];
  await tools.mustRun("kafka-topics", ["--bootstrap-server", bootstrap, "--create", ...topicArgs]);
}

const isReached = (offsets: Offsets, ends: Offsets) =>
  [...ends].every(([partition, end]) => (offsets.get(partition) ?? 0) >= end);

function waitForReportedCommits(group: Group, ends: Offsets): Promise<void> {
  return group.until("all offsets are committed", () => isReached(group.committed, ends));
}

/** Waits until the group has consumed all records and no more arrive. */
async function drain(group: Group, fetchEndOffsets: () => Promise<Offsets>): Promise<void> {
  let ends = await fetchEndOffsets();
  for (let isDrained = false; !isDrained;) {
    await group.until("all records are consumed", () => isReached(group.consumed, ends));
    const previousEnds = ends;
    ends = await fetchEndOffsets();
    isDrained = isReached(previousEnds, ends);
  }
}

/** Polls the broker for committed offsets, for members that do not report their commits. */
async function waitForCommittedOffsets(
  broker: BrokerUnderTest,
  group: string,
  ends: Offsets,
): Promise<void> {
  for (let waited = 0;; waited += POLL_INTERVAL_MS) {
    const offsets = await fetchCommitted(broker, group);
    const missing = [...ends].find(([partition, end]) => (offsets.get(partition) ?? 0) < end);
    if (missing === undefined) return;
    const [partition, end] = missing;
    requireTrue(
      waited < COMMIT_TIMEOUT_MS,
      `partition ${partition} has committed offset ${offsets.get(partition)} instead of ${end} ` +
        `after ${COMMIT_TIMEOUT_MS} ms`,
    );
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}
