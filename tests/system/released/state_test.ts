/** Applications resume from the state that a release wrote (`record.ts`), without loss or repetition. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { decodeLogEpoch } from "../../../coordinator/share/persister.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import type { Broker } from "../../../server/broker.ts";
import { committedValues, produceValues } from "../../support/client/topic_contents.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { appendLines, waitForLines, waitForValues } from "../../support/connect/connect_node.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { unpackFiles } from "./recorded_files.ts";
import {
  CONNECTORS,
  EVENTS,
  runWithProfiles,
  startScenarioNode,
  waitForEviction,
  wordCount,
  WORDS,
} from "./state_scenario.ts";

interface Upgraded {
  readonly directory: TemporaryDirectory;
  readonly node: Broker;
  readonly client: ClusterClient;
}

/** The last word occurs only once, so it marks the end of the input. */
const NEW_WORDS = ["pear", "apple", "plum"];

/** The releases that stored no log epoch in a share group's state. */
const WITHOUT_LOG_EPOCHS = ["260a153", "a9bd99b", "bfe3d68"];

async function assertTieringResumes({ directory, client }: Upgraded): Promise<void> {
  assertEquals(await committedValues(client, "events"), [...EVENTS]);
  await produceValues(client, "events", ["new"]);
  await waitForEviction(directory, EVENTS.length + 1);
  assertEquals(await committedValues(client, "events"), [...EVENTS, "new"]);
}

/** Without its log epoch, a group still resumes, but is not rewound after a truncation (ADR 30). */
async function assertGroupCanBeRewound({ node, client }: Upgraded): Promise<void> {
  const { topicId } = await client.topic("jobs");
  const key = { groupId: "jobs", topicId, partition: 0 };
  // A leader epoch of -1 fences no writer.
  const state = await node["coordinators"].sharePersister.read(key, -1);
  assertEquals(decodeLogEpoch(state), { epoch: 0, isRewind: false });
}

/** Job 2 fails until it reaches the stored delivery limit, and goes to the stored dead-letter topic. */
async function assertShareGroupResumes({ node, client }: Upgraded): Promise<void> {
  const queue = new Queue<number>("jobs", { bootstrapServers: node.bootstrapServers });
  const deliveries: [job: number, deliveryCount: number][] = [];
  const errors: string[] = [];
  try {
    queue.work(({ data, deliveryCount }) => {
      deliveries.push([data, deliveryCount]);
      if (data === 2) throw new Error("job 2 failed");
    }, { onError: ({ message }) => errors.push(message) });
    await waitUntil(() => deliveries.some(([job]) => job === 5), "the last job");
    assertEquals(await waitForValues(client, "dlq.jobs", 1), ["2"]);
  } finally {
    await queue.close();
  }
  assertEquals(deliveries.sort(), [[2, 2], [2, 3], [4, 1], [5, 1]], `errors: ${errors}`);
}

async function assertConnectorsResume({ directory, node, client }: Upgraded): Promise<void> {
  const api = new ConnectApi(`${node.httpUrl}/connect`);
  for (const [name, config] of Object.entries(CONNECTORS)) {
    assertEquals(await api.call("GET", `/connectors/${name}/config`), { ...config, name });
  }
  const lines = await waitForLines(directory.join("files/out.txt"), (all) => all.includes("plum"));
  assertEquals(await committedValues(client, "words"), [...WORDS, ...NEW_WORDS], "source");
  assertEquals(lines, [...WORDS, ...NEW_WORDS], "sink");
}

async function assertStreamsResume({ node, client }: Upgraded): Promise<void> {
  const expected = ["apple 1", "pear 1", "apple 2", "pear 2", "apple 3", "plum 1"];
  await using application = await wordCount().start({ bootstrapServers: node.bootstrapServers });
  await waitForValues(client, "counts", expected.length);
  await application.stop();
  assertEquals(await committedValues(client, "counts"), expected);
}

async function assertProfileWorks({ directory, node }: Upgraded): Promise<void> {
  // The profile has the release's port. `profile set` would rewrite the file in the current format.
  const file = directory.join("config/takhin/profiles/saved.properties");
  const text = await Deno.readTextFile(file);
  await Deno.writeTextFile(file, text.replace(/:\d+$/m, `:${node.listeners[0].port}`));
  const listed = JSON.parse(await runWithProfiles(directory, "profile list --json"));
  assertEquals([listed.name, listed.current, listed.bootstrapServers], [
    "saved",
    true,
    node.bootstrapServers,
  ]);
  assertEquals(await runWithProfiles(directory, "consume jobs --profile saved"), "1\n2\n3\n4\n5\n");
}

for (const release of ["260a153", "a9bd99b", "bfe3d68", "70da33e", "e2230da"]) {
  Deno.test(`release ${release}: applications resume from its state`, async (test) => {
    await using directory = await TemporaryDirectory.create();
    await unpackFiles(`${release}/state.json.gz`, directory);
    await appendLines(directory.join("files/in.txt"), ...NEW_WORDS);
    await using node = await startScenarioNode(directory);
    using client = node.serviceHost.internalClient("test");
    const upgraded: Upgraded = { directory, node, client };
    await test.step("a tiered topic is read and extended", () => assertTieringResumes(upgraded));
    if (!WITHOUT_LOG_EPOCHS.includes(release)) {
      await test.step("a share group keeps its log epoch", () => assertGroupCanBeRewound(upgraded));
    }
    await test.step("only unfinished jobs are delivered", () => assertShareGroupResumes(upgraded));
    await test.step("connectors copy only new lines", () => assertConnectorsResume(upgraded));
    await test.step("a streams application keeps counting", () => assertStreamsResume(upgraded));
    await test.step("the profile selects the cluster", () => assertProfileWorks(upgraded));
  });
}
