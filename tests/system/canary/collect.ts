/** Records the content of all topics and files, and the output of the operator's commands. */
import { Buffer } from "node:buffer";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeRecords } from "../../../client/consumer/reader.ts";
import { readLatestCheckpoint } from "../../../cluster/remote_restore/checkpoint.ts";
import type { StoreStatus } from "../../../cluster/remote_restore/status.ts";
import { DirectoryStore } from "../../../lib/object_store/directory_store.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { KEYLESS } from "../../../storage/encryption/batch_cipher.ts";
import type { Site } from "./site.ts";

const POLL = { intervalMs: 250 };

const configOption = (site: Site) => `--config=${site.directory.join("server.properties")}`;

async function collectPartition(site: Site, topic: string, partition: number): Promise<void> {
  const options = { isolation: "uncommitted", maxWaitMs: 0 } as const;
  for (let offset = 0;;) {
    const all = await fetchBatches(site.client, topic, new Map([[partition, offset]]), options);
    const { records, nextOffset } = await decodeRecords(all.get(partition)!, offset);
    if (nextOffset === offset) return;
    const parts = records.flatMap(({ key, value, headers }) => [key, value, ...headers.flat()]);
    site.record("topic", topic, Buffer.concat(parts.filter((part) => part !== null)));
    offset = nextOffset;
  }
}

export async function collectTopics(site: Site): Promise<void> {
  for (const { name, partitions } of (await site.client.metadata(null)).topics) {
    // A repartition topic is purged, so it is checked only on disk.
    if (name!.endsWith("-repartition")) continue;
    for (const { partitionIndex } of partitions) {
      await collectPartition(site, name!, partitionIndex);
    }
  }
  const resources = ["", "1"].map((resourceName) => ({
    resourceType: 4,
    resourceName,
    configurationKeys: null,
  }));
  const configs = await site.client.request(DescribeConfigs, { resources, includeSynonyms: true });
  site.record("kafka", "DescribeConfigs", JSON.stringify(configs));
}

/** Waits until the bucket has records of each topic, and a checkpoint with secrets and settings. */
export async function waitForUploads(site: Site, topics: readonly string[]): Promise<void> {
  const store = new DirectoryStore(site.directory.join("bucket"));
  const hasCheckpoint = async () => {
    const checkpoint = await readLatestCheckpoint(store, KEYLESS);
    return checkpoint?.origin !== undefined && checkpoint.image.topicsByName.has(site.masked);
  };
  await waitUntil(hasCheckpoint, "a checkpoint", POLL);
  const hasRecords = async () => {
    const status = await site.command("remote", "status", "--json", configOption(site));
    const { partitions }: StoreStatus = JSON.parse(status);
    return topics.every((name) => partitions.some((each) => each.topic === name && each.endOffset));
  };
  await waitUntil(hasRecords, `the uploads of ${topics}`, POLL);
}

export async function runCommands(site: Site): Promise<void> {
  const { directory } = site;
  const config = configOption(site);
  await site.command("config", "show", config);
  await site.command("config", "show", "--json", config);
  await site.clientCommand("api-key", "list");
  await site.clientCommand("user", "list");
  await site.command(
    "dump-log",
    directory.join(`data/__cluster_metadata-0/${"0".repeat(20)}.log`),
    "--records",
  );
  const snapshot = directory.join("snapshot");
  await site.clientCommand("snapshot", "create", "--all-topics", "--to", snapshot, config);
  collectFiles(site, "snapshot", "snapshot");
  const options = [config, "--interval=0", `--api-key-file=${directory.join("admin.key")}`];
  for (const [place, ...flags] of [["bundle"], ["anonymized-bundle", "--anonymize"]]) {
    await site.clientCommand(
      "debug",
      "bundle",
      "--to",
      directory.join(place),
      ...options,
      ...flags,
    );
    site.record(place, "archive", Deno.readFileSync(directory.join(place)));
  }
}

/** `path` is relative to the site's directory. */
export function collectFiles(site: Site, place: string, path: string): void {
  try {
    const absolute = site.directory.join(path);
    const { isFile, isDirectory } = Deno.statSync(absolute);
    if (isFile) site.record(place, path, Deno.readFileSync(absolute));
    if (!isDirectory) return;
    for (const { name } of Deno.readDirSync(absolute)) collectFiles(site, place, `${path}/${name}`);
  } catch (error) {
    // The running node renames and deletes files.
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}
