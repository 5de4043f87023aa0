/** One damaged replica of each topic on real disks, with workers, sendfile and the default scrubber. */
import { pathToFileURL } from "node:url";
import { ClusterClient } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { untilPasses } from "../support/damage/until_passes.ts";
import { FileDamage, PAGE_BYTES } from "../support/damage/file_damage.ts";
import { numberedFiles } from "../support/damage/log_files.ts";
import { createSites } from "../support/processes/node_site.ts";
import { startTakhin } from "../support/processes/running_node.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";
import { requestLeader } from "./leadership.ts";
import { probesOf } from "./probes.ts";
import { verifyReplica } from "./replica_files.ts";
import {
  BROKER_CONFIG,
  createTopics,
  OFFSETS,
  ROUNDS,
  type Topic,
  TOPICS,
  writeRound,
} from "./workload.ts";

const REPLICAS = [1, 2, 3];
const RETRY_MS = 60_000;

/** Receives the paths of the segments. */
type Damage = (segments: readonly string[]) => void;

const open = (path: string): FileDamage => new FileDamage(systemFiles, path, new SeededRandom(1));

function remove(segment: string, ...suffixes: string[]): void {
  for (const suffix of suffixes) Deno.removeSync(segment.replace(/\.log$/, suffix));
}

const flipLength: Damage = ([, path]) => open(path).flipBitAt(open(path).batches[1].at + 8, 6);
const flipPayload: Damage = ([, path]) => open(path).flipBitOf(open(path).batches[1], "payload");
const shorten: Damage = ([, path]) => open(path).shortenTo(open(path).batches[4].at);
const zeroPage: Damage = ([, path]) => open(path).zeroPage(PAGE_BYTES);
const removeSegment: Damage = ([, path]) => remove(path, ".log", ".index", ".timeindex");
const removeTransactionIndex: Damage = ([, path]) => remove(path, ".txnindex");

const flipLastBaseOffset: Damage = (segments) => {
  const file = open(segments.at(-1)!);
  file.flipBitAt(file.batches.at(-1)!.at + 6, 2);
};

/** The value has the offset, a leader epoch, the length of the metadata, and the metadata. */
const flipCommittedOffset: Damage = ([path]) => {
  const metadata = new TextDecoder("latin1").decode(Deno.readFileSync(path)).indexOf("mmmm");
  open(path).flipBitAt(metadata - 7, 6);
};

/** Node 1 is stopped and damaged once for each entry. */
const STOPS: readonly Partial<Record<Topic, Damage>>[] = [
  {
    plain: flipLength,
    compacted: shorten,
    encrypted: removeSegment,
    transactional: removeTransactionIndex,
    [OFFSETS]: flipCommittedOffset,
  },
  {
    plain: flipPayload,
    compacted: zeroPage,
    encrypted: shorten,
    transactional: flipLastBaseOffset,
    [OFFSETS]: zeroPage,
  },
];

async function leadFromFirstReplica(client: ClusterClient): Promise<void> {
  await untilPasses("node 1 to lead", async () => {
    await requestLeader(client, TOPICS, REPLICAS);
    const { topics } = await client.metadata(TOPICS);
    assertEquals(topics.map(({ partitions }) => partitions[0].leaderId), TOPICS.map(() => 1));
  });
  for (const topic of TOPICS) client.invalidateTopic(topic);
}

Deno.test("damage: a real node repairs its replicas, and then leads with the right records", async () => {
  await using directory = await TemporaryDirectory.create();
  const sites = await createSites(directory.path, REPLICAS.length, {
    ...BROKER_CONFIG,
    "takhin.remote.url": pathToFileURL(directory.join("store")).href,
    "log.cleaner.enable": "false",
  });
  await using running = new AsyncDisposableStack();
  const start = async (i: number) => running.adopt(await startTakhin(sites[i]), (it) => it.kill());
  const nodes = await Promise.all(sites.keys().map(start));
  const bootstrapServers = nodes.map(({ bootstrap }) => bootstrap).join();
  using client = new ClusterClient({ bootstrapServers, retryTimeoutMs: RETRY_MS });
  const written = await createTopics(client, REPLICAS);
  while (written.rounds < ROUNDS) await writeRound(client, written);
  const [victim, intact] = sites.map(({ data }) => ({ files: systemFiles, path: data }));
  const untilIdentical = () =>
    untilPasses(
      "identical replicas",
      () => TOPICS.forEach((topic) => verifyReplica(topic, victim, intact, written)),
    );
  const probe = async () => {
    const probes = TOPICS.flatMap((topic) => probesOf(client, written, topic));
    for (const each of probes) await client.withRetries(each);
  };
  await untilPasses("the last transaction to end", probe);
  for (const damages of STOPS) {
    await nodes[0].terminate();
    for (const [topic, damage] of Object.entries(damages)) {
      damage(numberedFiles(systemFiles, `${victim.path}/${topic}-0`, ".log"));
    }
    nodes[0] = await start(0);
    await leadFromFirstReplica(client);
    await probe();
    await untilIdentical();
    await leadFromFirstReplica(client);
    await probe();
  }
});
