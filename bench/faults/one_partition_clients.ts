/**
 * Clients that use only one leader. They are new for each fault, because a client that has seen a
 * failover keeps its connection to the other broker, and can learn of the next leader there.
 */
import { joinPath } from "../../lib/fs/files.ts";
import { RunningProgram } from "../../tests/support/processes/running_program.ts";
import { sleep } from "../../tests/support/sleep.ts";
import type { ClientPrograms } from "./client_programs.ts";
import { PacedLoad } from "./paced_load.ts";
import { CLIENTS, LIGHT_PACE, ONE_PARTITION_TOPICS, topicLedBy } from "./topics.ts";
import type { Period, Write, WriteLog } from "./write_log.ts";

/** The time in which the clients connect to the leader. */
const WARMUP_MS = 5000;

/** The records of one client that were due during a fault. A consumer "acknowledges" by receiving. */
export interface ClientRecords {
  readonly label: string;
  readonly records: readonly Write[];
}

interface Setup {
  readonly programs: ClientPrograms;
  readonly bootstrapServers: string;
  readonly leaderId: number;
  /** The consumer reads the records that this producer writes to the leader. */
  readonly source: PacedLoad;
  /** Receives the clients' logs. */
  readonly directory: string;
}

export class OnePartitionClients implements AsyncDisposable {
  private readonly resources = new AsyncDisposableStack();
  private readonly producers: readonly PacedLoad[];
  private readonly consumer: RunningProgram;
  private readonly received: WriteLog;

  constructor({ programs, bootstrapServers, leaderId, source, directory }: Setup) {
    const topics = [topicLedBy(leaderId, ONE_PARTITION_TOPICS)];
    this.producers = CLIENTS.map((client) =>
      this.resources.use(
        new PacedLoad({
          command: programs.producers[client],
          bootstrapServers,
          workload: { label: `one-partition ${client} producer`, client, pace: LIGHT_PACE, topics },
          directory,
        }),
      )
    );
    const { name } = topicLedBy(leaderId, source.workload.topics);
    this.received = source.logs.get(name)!.withoutOutcomes();
    this.consumer = this.resources.use(
      new RunningProgram("partition_consumer", [programs.consumer, bootstrapServers, name], {
        stdin: "piped",
        logPath: joinPath(directory, "one-partition-consumer.log"),
        onLines: (lines) => lines.forEach((line) => this.received.acknowledge(Number(line))),
      }),
    );
  }

  /** It does not wait for an acknowledgment, because the cluster may not have recovered. */
  async warmUp(): Promise<void> {
    for (const producer of this.producers) await producer.untilStarted();
    await sleep(WARMUP_MS);
  }

  /** Throws `ProgramError` if a client has exited. */
  dueIn(period: Period): ClientRecords[] {
    if (this.consumer.hasExited) throw this.consumer.error("exited during the run");
    const written = this.producers.map((producer) => {
      producer.requireRunning();
      return { label: producer.workload.label, records: producer.dueIn(period).flat() };
    });
    const label = "one-partition librdkafka consumer";
    return [...written, { label, records: this.received.dueIn(period) }];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
