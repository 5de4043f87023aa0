/** Helpers for tests that move a partition between three log directories. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { batchOfSize } from "../../storage/testing/batches.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { partition, TestReplicas, topic } from "./test_replicas.ts";

export const DIRECTORIES = ["/a", "/b", "/c"];
export const CURRENT = /^t-0$/;
export const FUTURE = /^t-0\.[0-9a-f]{32}-future$/;
export const DELETED = /^t-0\.[0-9a-f]{32}-delete$/;

export const partitionInDirectory = (path: string, index = 0) =>
  partition(index, 1, { directory: `id-of-${path}` });

export const topicConfig = (values: Record<string, string>) =>
  Object.entries(values).map(([name, value]) =>
    metadataRecord("ConfigRecord", 0, {
      resourceType: ConfigResourceType.TOPIC,
      resourceName: "t",
      name,
      value,
    })
  );

/** Returns a node with three log directories and one partition in the first. */
export function nodeWith(
  configs: Record<string, string> = {},
  settings: Record<string, string> = {},
): TestReplicas {
  const config = new BrokerConfig(new Map(Object.entries(settings)));
  const node = new TestReplicas(new MemoryFiles(), DIRECTORIES, config);
  return node.start(topic("t"), partitionInDirectory("/a"), ...topicConfig(configs));
}

/** Returns the partition directories in each log directory. */
export const partitionDirsOf = (node: TestReplicas) =>
  DIRECTORIES.map((path) => node.partitionDirs(path));

export const logOf = (node: TestReplicas) => node.replicas.require("t", 0).log;

export const move = (node: TestReplicas, path: string, index = 0) =>
  node.replicas.alterLogDirectory("t", index, path);

export const isMoved = (node: TestReplicas, path: string) => () =>
  logOf(node).directory === `${path}/t-0`;

export const errorOf = (run: () => void): string | undefined => {
  try {
    run();
  } catch (error) {
    if (error instanceof KafkaError) return error.errorName;
    throw error;
  }
};

export function fill(node: TestReplicas, batches: number, size = 1000): void {
  for (let i = 0; i < batches; i++) {
    node.replicas.require("t", 0).append(batchOfSize(size), "client", 1);
    node.logs.endIteration();
  }
}
