/** A librdkafka producer and consumer, with a topic and a group of the same name. */
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { deleteTopics } from "../../../client/admin/topics.ts";
import { requireAll } from "../../../client/admin/requests.ts";
import { until } from "../../../lib/testing/wait.ts";
import { RunningProgram } from "../../support/processes/running_program.ts";
import { addTopic } from "../../support/topics.ts";
import { compatFile, PYTHON } from "../paths.ts";
import type { DrillNode } from "./drill_node.ts";
import { bootstrapOf, clientOf, type Rig } from "./rig.ts";

/** Without traits, the consumer subscribes, keeps up, and calls `commit(message)`. */
export type Trait =
  /** The consumer assigns its own partitions, so the group has no members. */
  | "assign"
  /** Records are a month old, and the consumer stays one record behind. */
  | "backfill"
  /** The producer commits one transaction, aborts another, and stops. */
  | "quiet"
  /** The consumer advances on every partition, but far more slowly than the producer. */
  | "slow"
  /** The consumer is closed. */
  | "stopped"
  /** The consumer does not advance on partition 0. */
  | "stuck";

const PARTITIONS = 3;

export class Application implements AsyncDisposable {
  private constructor(
    private readonly program: RunningProgram,
    private readonly nodes: readonly DrillNode[],
  ) {}

  /** Resolves once the group has an offset for every partition. */
  static async start(rig: Rig, name: string, traits: Trait[] = [], nodes = rig.nodes) {
    using client = clientOf(nodes);
    await addTopic(client, name, { partitions: PARTITIONS });
    const script = compatFile("incidents/application.py");
    const command = [PYTHON, script, bootstrapOf(nodes), name, `${PARTITIONS}`, ...traits];
    const logPath = `${rig.directory}/${name}.log`;
    const program = new RunningProgram(name, command, { stdin: "piped", logPath });
    return new Application(await program.ready(/^consuming$/), nodes);
  }

  setTraits(...traits: Trait[]): Promise<void> {
    return this.program.write(`${traits.join(" ")}\n`);
  }

  async restartConsumer(): Promise<void> {
    await this.setTraits();
    await this.program.waitForLine(/^consuming$/);
  }

  /** Also deletes the topic, whose last records would otherwise wait forever. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.program.hasExited) throw this.program.error("exited");
    await this.program.kill();
    using client = clientOf(this.nodes);
    const { name } = this.program;
    requireAll(await deleteTopics(client, [name]));
    // The coordinator deletes them in the background, and the next stage may kill it.
    await until(async () => (await committedOffsets(client, name)).size === 0, "no offsets");
  }
}
