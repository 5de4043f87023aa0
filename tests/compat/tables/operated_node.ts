/** A node in its own process, with the shell of its operator. */
import { cp } from "node:fs/promises";
import { committedOffsets, partitionName } from "../../../client/admin/group_offsets.ts";
import { deleteRecords } from "../../../client/admin/topics.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import type { TaskProblem } from "../../../connect/data/task_problem.ts";
import { sinkGroupId } from "../../../connect/tasks/task.ts";
import { waitFor, WaitTimeoutError } from "../../../lib/testing/wait.ts";
import { ConnectApi } from "../../support/connect/connect_api.ts";
import { FAST_START } from "../../support/connect/connect_node.ts";
import { GuideReader } from "../../support/guides/security_guide.ts";
import { NodeProcess } from "../../support/processes/node_process.ts";
import { requireTrue } from "../report.ts";

export const PARTITIONS: readonly number[] = [0, 1, 2];

const POLL = { intervalMs: 250, timeoutMs: 180_000 };
const SETTINGS = {
  ...FAST_START,
  "num.partitions": `${PARTITIONS.length}`,
  "takhin.http.address": "127.0.0.1:0",
};

export class OperatedNode implements AsyncDisposable {
  process!: NodeProcess;
  private httpUrl!: string;

  private constructor(private readonly reader: GuideReader) {}

  /** With `original`, which restarts for this, the node is a copy with the same topic IDs. */
  static async start(original?: OperatedNode): Promise<OperatedNode> {
    await using resources = new AsyncDisposableStack();
    const node = new OperatedNode(resources.use(await GuideReader.create()));
    await original?.whileStopped(() => cp(original.data, node.data, { recursive: true }));
    await node.launch();
    resources.move();
    return node;
  }

  get api(): ConnectApi {
    return new ConnectApi(`${this.httpUrl}/connect`);
  }

  workerPid(connector: string): number {
    return this.process.log.findLast((line) =>
      line.message === "started a Connect worker" && line.connector === connector
    )!.pid as number;
  }

  /** Adds only the node's address to the commands. */
  async shell(commands: string): Promise<void> {
    const { url } = this.api;
    await this.reader.shell(
      commands.replaceAll("localhost:8083", url).replace(
        /takhin connector [\w-]+/g,
        `$& --url ${url}`,
      ),
    );
  }

  /** Runs the `takhin` commands of a remedy, up to the first alternative. */
  async follow(remedy: string): Promise<void> {
    const commands = remedy.split(/\. (?:To|Otherwise)\b/)[0].match(/(?<=`)takhin [^`]*/g);
    requireTrue(commands !== null, `the remedy has no command: ${remedy}`);
    await this.shell(commands.join("\n"));
  }

  /** Deletes all records, as retention does. */
  async deleteRecords(topic: string): Promise<void> {
    const offsets = PARTITIONS.map((partition) => ({ partition, offset: LATEST }));
    await this.process.withClient((client) => deleteRecords(client, topic, offsets));
  }

  backUp(): Promise<void> {
    const command =
      "rm -rf backup; takhin snapshot create --all-topics --to backup --log-dirs data";
    return this.whileStopped(() => this.shell(command));
  }

  restore(): Promise<void> {
    return this.whileStopped(() =>
      this.shell("rm -r data; takhin snapshot restore backup --to data")
    );
  }

  /** Like `waitFor`, but `false` also continues, and a timeout quotes the connector's status. */
  async waitFor<T>(
    connector: string,
    what: string,
    poll: () => T | false | undefined | Promise<T | false | undefined>,
  ): Promise<T> {
    try {
      return await waitFor<T>(async () => await poll() || null, what, POLL);
    } catch (error) {
      if (error instanceof WaitTimeoutError) {
        error.message += `; ${JSON.stringify((await this.api.status(connector)).tasks)}`;
      }
      throw error;
    }
  }

  /** Waits until both the status and `/health` have the problem. */
  waitForProblem(connector: string, code: string, table?: string): Promise<TaskProblem> {
    return this.waitFor(connector, `the problem ${code}`, async () => {
      const { tasks } = await this.api.status(connector);
      const problem = tasks[0]?.problems?.find((each) =>
        each.code === code && (table === undefined || each.table === table)
      );
      return problem !== undefined && await this.isInHealth(connector) && problem;
    });
  }

  /** Follows the remedy of each table's problem. */
  async resolve(connector: string, code: string, tables: readonly string[]): Promise<void> {
    for (const table of tables) {
      await this.follow((await this.waitForProblem(connector, code, table)).remedy);
    }
  }

  /** Requires `records_skipped`, and follows the alternative of its remedy that needs no source connector. */
  async acceptSkipped(connector: string): Promise<void> {
    const { remedy } = await this.waitForProblem(connector, "records_skipped");
    await this.follow(remedy.slice(remedy.indexOf("`takhin connector dismiss")));
  }

  async waitUntilHealthy(connector: string): Promise<void> {
    await this.waitFor(connector, "a status without problems", async () => {
      const { tasks: [task] } = await this.api.status(connector);
      return task?.state === "RUNNING" && !task.problems?.length &&
        !await this.isInHealth(connector);
    });
  }

  /** Waits until the sink has committed the end offsets of the topic. */
  async waitUntilDrained(connector: string, topic: string): Promise<void> {
    using client = this.process.client();
    await this.waitFor(connector, `the end of ${topic}`, async () => {
      const ends = await listOffsets(client, topic, PARTITIONS, LATEST);
      const committed = await committedOffsets(client, sinkGroupId(connector));
      return ends.entries().every(([partition, end]) =>
        (committed.get(partitionName(topic, partition))?.offset ?? 0) === end
      );
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.process.kill();
    await this.reader[Symbol.asyncDispose]();
  }

  private get data(): string {
    return this.reader.directory.join("data");
  }

  private async isInHealth(connector: string): Promise<boolean> {
    return (await (await fetch(`${this.httpUrl}/health`)).text()).includes(connector);
  }

  private async whileStopped(run: () => Promise<void>): Promise<void> {
    await this.process.stop();
    await run();
    await this.launch();
  }

  private async launch(): Promise<void> {
    const cwd = this.reader.directory.path;
    this.process = await NodeProcess.start({ dataDirectory: this.data, cwd, settings: SETTINGS });
    this.httpUrl = new URL((await this.process.logged("takhin is ready")).http as string).origin;
  }
}
