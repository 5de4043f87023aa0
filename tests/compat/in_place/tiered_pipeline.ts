/**
 * A file source writes consecutive numbers to a tiered topic, and an S3 sink archives them. Both
 * connectors are exactly-once, and the brokers keep the records for only a few seconds.
 */
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST_LOCAL, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { joinPath } from "../../../lib/fs/files.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import type { Configs } from "../../../server/local_cluster/node_configs.ts";
import { committedValues } from "../../support/client/topic_contents.ts";
import { fileSource } from "../../support/connect/connect_node.ts";
import { waitForLastObject, waitForObjects } from "../../support/connect/s3_objects.ts";
import type { S3Server } from "../../support/s3_server.ts";
import { addTopics } from "../../support/topics.ts";
import { type MixedCluster, WAIT_TIMEOUT_MS } from "./cluster.ts";

const TOPIC = "lines";
const ARCHIVE_PREFIX = `topics/${TOPIC}/`;
const LINE_INTERVAL_MS = 500;

/**
 * Each upload makes four requests in sequence: a check, two commits and the write. That can take a second on a
 * busy machine, so an object must hold all lines that have arrived meanwhile.
 */
const ROTATION = { "flush.size": "1000", "rotate.schedule.interval.ms": "1000" };

const linesOf = (object: string): string[] =>
  object.trimEnd().split("\n").map((line) => JSON.parse(line));

export class TieredPipeline implements Disposable {
  private readonly filesDirectory: string;
  private lineCount = 0;
  private timer: ReturnType<typeof setInterval> | undefined;

  constructor(directory: string, private readonly s3: S3Server) {
    this.filesDirectory = joinPath(directory, "files");
    Deno.mkdirSync(this.filesDirectory);
  }

  /** The configs that every node needs. All topics are uploaded, including the internal ones. */
  get nodeConfigs(): Configs {
    return {
      "remote.log.storage.system.enable": "true",
      "remote.log.manager.task.interval.ms": "1000",
      "log.retention.check.interval.ms": "1000",
      "log.initial.task.delay.ms": "1000",
      "takhin.remote.url": `${this.s3.url}/tiered`,
      "takhin.remote.new.topics": "true",
      "takhin.connect.file.dirs": this.filesDirectory,
    };
  }

  async start(cluster: MixedCluster): Promise<void> {
    const configs = { "segment.ms": "2000", "local.retention.ms": "1000" };
    await cluster.withAdmin((admin) => addTopics(admin, [{ name: TOPIC, configs }]));
    this.appendLine();
    this.timer = setInterval(() => this.appendLine(), LINE_INTERVAL_MS);
    const { s3 } = this;
    const api = cluster.connectApi(cluster.brokers[0]);
    await api.put("source", fileSource(TOPIC, TOPIC));
    await api.put("sink", {
      "connector.class": "io.confluent.connect.s3.S3SinkConnector",
      "topics": TOPIC,
      "store.url": s3.endpoint,
      "s3.bucket.name": s3.bucket,
      "s3.region": s3.env.AWS_REGION,
      "aws.access.key.id": s3.accessKeyId,
      "aws.secret.access.key": s3.secretAccessKey,
      "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
      ...ROTATION,
      "key.converter": "StringConverter",
      "value.converter": "StringConverter",
    });
  }

  /** Waits until the sink has archived a new line, and the current records have left the leader's disk. */
  async waitForProgress(client: ClusterClient): Promise<void> {
    const endOffset = await listOffset(client, TOPIC, 0, LATEST);
    await this.waitForLine(this.lineCount);
    await eventually(`the local log of ${TOPIC} starts at ${endOffset}`, async (observe) => {
      const localStart = await listOffset(client, TOPIC, 0, EARLIEST_LOCAL);
      observe(String(localStart));
      return localStart >= endOffset || undefined;
    }, WAIT_TIMEOUT_MS);
  }

  /** Stops writing, and requires each line once in the topic and in the archive. Returns a summary. */
  async finish(client: ClusterClient): Promise<string> {
    clearInterval(this.timer);
    const { lineCount } = this;
    const lines = Array.from({ length: lineCount }, (_, number) => String(number));
    await this.waitForLine(lineCount - 1);
    const objects = await waitForObjects(this.s3, ARCHIVE_PREFIX, 1);
    assertEquals([...objects.values()].flatMap(linesOf), lines);
    assertEquals(await committedValues(client, TOPIC), lines);
    const localStart = await listOffset(client, TOPIC, 0, EARLIEST_LOCAL);
    return `${lineCount} lines; the offsets below ${localStart} were read from the store`;
  }

  private waitForLine(number: number): Promise<void> {
    const hasLine = (object: string) => Number(linesOf(object).at(-1)) >= number;
    return waitForLastObject(this.s3, ARCHIVE_PREFIX, `line ${number}`, hasLine, WAIT_TIMEOUT_MS);
  }

  private appendLine(): void {
    const path = joinPath(this.filesDirectory, TOPIC);
    Deno.writeTextFileSync(path, `${this.lineCount++}\n`, { append: true });
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer);
  }
}
