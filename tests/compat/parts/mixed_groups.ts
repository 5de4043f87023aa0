/**
 * `mixed_groups`: `takhin/client` shares a group with Java's and librdkafka's consumers, under both protocols. At full
 * size, this also runs against Apache Kafka, with the consumer's own cases.
 */
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { CONSUMER_CASE_CONFIGS, consumerCases } from "../../support/client/consumer_cases.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { startKafka, startTakhin } from "../../support/processes/running_node.ts";
import { addTopic } from "../../support/topics.ts";
import { Feed } from "../groups/feed.ts";
import { Group } from "../groups/group.ts";
import { justAfter } from "../groups/history.ts";
import { type ClientKind, MIXED_KINDS } from "../groups/kinds.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";

const PARTITIONS = 12;

const CONFIGS = {
  ...CONSUMER_CASE_CONFIGS,
  "group.consumer.min.heartbeat.interval.ms": "500",
  // librdkafka uses this as its request timeout, and stalls if the late response had an assignment.
  "group.consumer.heartbeat.interval.ms": "1500",
};

export async function mixedGroups(report: Report): Promise<void> {
  const brokers = [["Takhin", startTakhin], ["Kafka", startKafka]] as const;
  for (const [name, start] of report.isSmall ? brokers.slice(0, 1) : brokers) {
    const directory = await emptyDirectory(dataDirectory(`mixed-groups-${name}`));
    await using broker = await start(await createSite(directory, CONFIGS));
    await Promise.all(MIXED_KINDS.map((kinds) =>
      report.check(
        `${name}, ${kinds[0].protocol} protocol: the group balances and consumes each record once`,
        () => runGroup(kinds, broker.bootstrap, directory),
      )
    ));
    if (name !== "Kafka") continue;
    await Promise.all(
      consumerCases(broker.bootstrap).map(({ title, run }) =>
        report.check(`${name}, ${title}`, run)
      ),
    );
  }
}

/** Members join and leave gracefully. In a classic group, ours is first the leader, and later a follower. */
async function runGroup(
  kinds: readonly ClientKind[],
  bootstrap: string,
  parent: string,
): Promise<string> {
  const [kind, ...otherKinds] = kinds;
  const topic = `mixed-${kind.protocol}`;
  using cluster = new ClusterClient({ bootstrapServers: bootstrap });
  await addTopic(cluster, topic, { partitions: PARTITIONS });
  const directory = await emptyDirectory(joinPath(parent, topic));
  await using group = new Group({
    kind,
    bootstrap,
    group: topic,
    topic,
    partitions: PARTITIONS,
    directory,
  });
  await using feed = Feed.start(bootstrap, topic);
  const balance = () => group.waitUntilBalanced(justAfter());
  const first = group.join();
  await balance();
  const others = otherKinds.map((each) => group.join(each));
  await balance();
  await group.leave(first);
  await balance();
  group.join();
  await balance();
  for (const member of others) {
    await group.leave(member);
    await balance();
  }
  const produced = await feed.finish(0);
  await group.until(
    "all records are consumed",
    () => [...group.consumed.values()].reduce((sum, each) => sum + each) === produced,
  );
  await group.leaveAll();
  const ids = group.events.flatMap((event) => event.type === "record" ? [event.id] : []);
  const distinct = new Set(ids).size;
  requireTrue(distinct === produced, `${produced - distinct} records were missed`);
  requireTrue(ids.length === produced, `${ids.length - produced} records were redelivered`);
  requireTrue(group.events.every(({ type }) => type !== "lost"), "a member lost its partitions");
  return `${produced} records`;
}
