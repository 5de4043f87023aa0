/** An in-process node whose connectors run in real worker processes, and helpers to check their output. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { fetchBatches } from "../../../client/consumer/fetch.ts";
import { decodeRecords } from "../../../client/consumer/reader.ts";
import { waitFor } from "../../../lib/testing/wait.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import type { Record as StoredRecord } from "../../../protocol/records/read.ts";
import { HTTP_SERVICES } from "../../../server/service_process/services.ts";
import type { StartOptions } from "../../../server/start_broker.ts";
import type { AuthHeaders } from "../credentials.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";
import { type Configs, TestBroker } from "../test_broker.ts";
import { ConnectApi, type ConnectorConfig, POLL } from "./connect_api.ts";

/** Few partitions and no rebalance delay make a connector start faster. */
export const FAST_START: Configs = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "group.initial.rebalance.delay.ms": "0",
  // Test records have old timestamps, and the first retention check comes after 30 seconds.
  "log.retention.ms": "-1",
};

const STRINGS = { "key.converter": "StringConverter", "value.converter": "StringConverter" };

export function fileSource(file: string, topic: string): ConnectorConfig {
  return { "connector.class": "FileStreamSource", file, topic, ...STRINGS };
}

export function fileSink(file: string, topics: string): ConnectorConfig {
  return { "connector.class": "FileStreamSink", file, topics, ...STRINGS };
}

export function appendLines(file: string, ...lines: string[]): Promise<void> {
  return Deno.writeTextFile(file, lines.map((line) => `${line}\n`).join(""), { append: true });
}

/** Waits until the lines of a file satisfy the condition, and returns them. */
export function waitForLines(
  file: string,
  isComplete: (lines: string[]) => boolean,
): Promise<string[]> {
  const poll = async () => {
    const text = await Deno.readTextFile(file).catch((error) => {
      if (error instanceof Deno.errors.NotFound) return "";
      throw error;
    });
    const lines = text.split("\n").slice(0, -1);
    return isComplete(lines) ? lines : null;
  };
  return waitFor(poll, `the lines of ${file}: ${isComplete}`, POLL);
}

/** Returns the committed records of a partition, or none if the topic does not exist. */
export function committedRecords(
  client: ClusterClient,
  topic: string,
  partition = 0,
): Promise<StoredRecord[]> {
  return client.withRetries(async () => {
    const { topics: [{ errorCode }] } = await client.metadata([topic]);
    const all: StoredRecord[] = [];
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return all;
    for (let offset = 0;;) {
      const options = { isolation: "committed", maxWaitMs: 0 } as const;
      const offsets = new Map([[partition, offset]]);
      const fetched = (await fetchBatches(client, topic, offsets, options)).get(partition)!;
      const { records, nextOffset } = await decodeRecords(fetched, offset);
      for (const record of records) all.push(record);
      if ((offset = nextOffset) >= fetched.lastStableOffset) return all;
    }
  });
}

/** Waits until partition 0 has at least `count` committed records, and returns their values as text. */
export function waitForValues(
  client: ClusterClient,
  topic: string,
  count: number,
): Promise<(string | null)[]> {
  const decoder = new TextDecoder();
  const poll = async () => {
    const records = await committedRecords(client, topic);
    return records.length < count
      ? null
      : records.map(({ value }) => value && decoder.decode(value));
  };
  return waitFor(poll, `${count} records in ${topic}`, POLL);
}

export class ConnectNode implements AsyncDisposable {
  private constructor(readonly node: TestBroker, readonly files: TemporaryDirectory) {}

  /** `files` is the node's `takhin.connect.file.dirs`. */
  static async start(
    configs: Configs = {},
    options: Pick<StartOptions, "readProcFile" | "launchers"> = {},
  ): Promise<ConnectNode> {
    const files = await TemporaryDirectory.create();
    const node = await TestBroker.start({
      ...FAST_START,
      "takhin.http.address": "127.0.0.1:0",
      "takhin.connect.file.dirs": files.path,
      ...configs,
    }, { ...options, mounts: HTTP_SERVICES });
    return new ConnectNode(node, files);
  }

  /** Changes when the node restarts. */
  get httpUrl(): string {
    return this.node.broker.httpUrl!;
  }

  get api(): ConnectApi {
    return this.apiAs({});
  }

  apiAs(headers: AuthHeaders): ConnectApi {
    return new ConnectApi(`${this.httpUrl}/connect`, headers);
  }

  /** Returns a client that bypasses ACLs. The caller closes it. */
  client(): ClusterClient {
    return this.node.broker.serviceHost.internalClient("test");
  }

  /** Like the function `waitForValues`. */
  async waitForValues(topic: string, count: number): Promise<(string | null)[]> {
    using client = this.client();
    return await waitForValues(client, topic, count);
  }

  /** The PID of the connector's latest worker process. */
  workerPid(connector: string): number {
    return this.node.logger.of("started a Connect worker")
      .findLast(({ fields }) => fields.connector === connector)!.fields.pid as number;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.node[Symbol.asyncDispose]();
    await this.files[Symbol.asyncDispose]();
  }
}
