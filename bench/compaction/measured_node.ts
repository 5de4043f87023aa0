/** Runs the node for the compaction benchmarks (`node.ts`) as a child process. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { PROJECT } from "../brokers/takhin.ts";

const BROKER_RESOURCE = 4;
const SET = 0;

/** The `log.cleaner.backoff.ms` that starts compaction. The initial value is several days. */
const BACKOFF_MS = 100;

export interface LoopReport {
  readonly samples: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
  readonly residentBytesMax: number;
}

export interface CompactionPass {
  readonly to: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  readonly ms: number;
}

/** The child process and its JSON output lines. */
export class MeasuredNode implements AsyncDisposable {
  private readonly lines: AsyncIterator<string>;
  private readonly input: WritableStreamDefaultWriter<Uint8Array>;
  readonly compacted: CompactionPass[] = [];

  constructor(private readonly child: Deno.ChildProcess) {
    this.input = child.stdin.getWriter();
    this.lines = linesOf(child.stdout);
  }

  static start(directory: string): MeasuredNode {
    return new MeasuredNode(
      new Deno.Command(Deno.execPath(), {
        args: [
          "run",
          "--v8-flags=--max-semi-space-size=8",
          "--allow-all",
          `${PROJECT}bench/compaction/node.ts`,
          directory,
        ],
        stdin: "piped",
        stdout: "piped",
        stderr: "inherit",
      }).spawn(),
    );
  }

  /** Returns the next output line that matches. Throws if the node logs an error or exits. */
  async next<T>(matches: (line: Record<string, unknown>) => boolean): Promise<T> {
    for (;;) {
      const { value, done } = await this.lines.next();
      if (done) throw new Error("the node exited unexpectedly");
      const line = JSON.parse(value);
      if (line.message === "log compacted") this.compacted.push(line);
      if (line.level === "error") throw new Error(value);
      if (matches(line)) return line as T;
    }
  }

  async report(): Promise<LoopReport> {
    await this.input.write(new TextEncoder().encode("report\n"));
    return await this.next<LoopReport>(({ kind }) => kind === "loop");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.input.close();
    await this.child.status;
  }
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  let rest = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
}

export async function createTopic(
  client: ClusterClient,
  name: string,
  configs: Readonly<Record<string, string>>,
): Promise<void> {
  const { topics } = await client.request(CreateTopics, {
    topics: [{
      name,
      numPartitions: 1,
      replicationFactor: 1,
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    }],
    timeoutMs: 30_000,
  });
  requireNoError(topics[0].errorCode, topics[0].errorMessage);
}

/** Lowers the log cleaner's backoff so that it starts compacting. */
export async function startCompaction(client: ClusterClient): Promise<void> {
  const name = "log.cleaner.backoff.ms";
  await client.request(IncrementalAlterConfigs, {
    resources: [{
      resourceType: BROKER_RESOURCE,
      resourceName: "",
      configs: [{ name, configOperation: SET, value: String(BACKOFF_MS) }],
    }],
    validateOnly: false,
  });
}
