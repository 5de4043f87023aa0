/** Runs parts in temporary directories, shares brokers between them, and cleans up after failures. */
import { joinPath } from "../lib/fs/files.ts";
import { PROJECT } from "../tests/support/processes/spawn.ts";
import { Broker, type BrokerKind } from "./brokers/broker.ts";
import type { Kafka } from "./brokers/kafka.ts";
import { takhin } from "./brokers/takhin.ts";
import { supplyWarmMemory } from "./page_cache.ts";
import { type PartEntry, PARTS } from "./parts.ts";
import { createPreparedDirectory, type PartContext } from "./parts/part.ts";
import { warmUp } from "./parts/warm_up.ts";
import type { Section, TextSection } from "./result_types.ts";
import { KAFKA, Results, TAKHIN } from "./results.ts";

export interface Plan extends
  Pick<
    PartContext,
    | "quick"
    | "only"
    | "scale"
    | "rounds"
    | "soakMinutes"
    | "overloadMinutes"
    | "faultMinutes"
    | "failoverPartitions"
    | "concurrent"
    | "producerConfigs"
  > {
  readonly parts: readonly string[];
  readonly full: boolean;
  readonly partitions: number;
  /** The directories of other checkouts of Takhin, by column name. */
  readonly checkouts: ReadonlyMap<string, string>;
  readonly measuresTakhin: boolean;
  readonly measuresKafka: boolean;
}

const RUN_DIRECTORY = joinPath(PROJECT, ".cache/bench/run");

/** A part that takes this long per round is stuck. Killing its brokers makes it fail. */
const ROUND_MINUTES_MAX = 10;

const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

/** A key for the encrypted topic of the `codecs` part. */
const ENCRYPTION = { "takhin.encryption.keys": `bench=${new Uint8Array(32).fill(1).toBase64()}` };

export class Runner implements AsyncDisposable {
  private shared: { readonly directory: string; readonly brokers: Broker[] } | null = null;

  private constructor(
    private readonly plan: Plan,
    private readonly kafka: Kafka,
    private readonly directory: string,
  ) {}

  static async create(plan: Plan, kafka: Kafka): Promise<Runner> {
    await Deno.mkdir(RUN_DIRECTORY, { recursive: true });
    const directory = await Deno.makeTempDir({ dir: RUN_DIRECTORY });
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      Deno.addSignalListener(signal, async () => {
        await Broker.killAll();
        try {
          Deno.removeSync(directory, { recursive: true });
        } finally {
          // Unlike the signal's default action, this runs the listener that removes a cgroup.
          Deno.exit(EXIT_CODES[signal]);
        }
      });
    }
    return new Runner(plan, kafka, directory);
  }

  /** If the part throws, no broker is left running. */
  async run(name: string): Promise<Section | TextSection> {
    const { plan } = this;
    const entry = PARTS[name];
    if (!entry.sharesBrokers) await this.killBrokers();
    const directory = await Deno.makeTempDir({ dir: this.directory });
    const { roundMinutesMax = ROUND_MINUTES_MAX } = entry;
    const minutesMax = roundMinutesMax * plan.rounds +
      Math.max(entry.minutes ?? 0, plan.soakMinutes);
    const watchdog = setTimeout(() => {
      console.error(`bench: ${name} did not finish within ${minutesMax} minutes`);
      Broker.killAll();
    }, minutesMax * 60_000);
    try {
      const results = "standalone" in entry.run
        ? await entry.run.standalone(plan.rounds, directory, plan)
        : await entry.run.comparison(this.contextOf(entry, directory));
      return results instanceof Results ? results.section() : results;
    } catch (error) {
      await this.killBrokers();
      throw error;
    } finally {
      clearTimeout(watchdog);
      await Deno.remove(directory, { recursive: true });
    }
  }

  private kinds(includesCheckouts: boolean): BrokerKind[] {
    const { checkouts, measuresTakhin, measuresKafka } = this.plan;
    return [
      ...measuresTakhin ? [takhin(TAKHIN, PROJECT)] : [],
      ...includesCheckouts ? [...checkouts].map(([name, project]) => takhin(name, project)) : [],
      ...measuresKafka ? [this.kafka] : [],
    ];
  }

  private contextOf({ comparesCheckouts }: PartEntry, directory: string): PartContext {
    const { plan, kafka } = this;
    const brokers = this.kinds(!plan.full || comparesCheckouts === true);
    const context: PartContext = {
      ...plan,
      warmupRounds: plan.quick ? 0 : 1,
      brokers,
      kafka,
      directory,
      warmBrokers: async () =>
        (await this.sharedBrokers(context)).filter((broker) =>
          brokers.some(({ name }) => name === broker.name)
        ),
      // This takes longer than a trial measurement.
      supplyWarmMemory: () => plan.scale < 1 ? null : supplyWarmMemory(this.directory),
    };
    return context;
  }

  private async sharedBrokers(context: PartContext): Promise<readonly Broker[]> {
    if (this.shared !== null) return this.shared.brokers;
    const directory = await Deno.makeTempDir({ dir: this.directory });
    const brokers: Broker[] = [];
    this.shared = { directory, brokers };
    for (const plain of this.kinds(true)) {
      const kind = plain.name === KAFKA ? plain : plain.with(() => ENCRYPTION);
      const prepared = await createPreparedDirectory({ ...context, directory }, kind);
      brokers.push(await Broker.start(kind, prepared));
    }
    await warmUp(context, brokers);
    return brokers;
  }

  private async killBrokers(): Promise<void> {
    await Broker.killAll();
    if (this.shared !== null) await Deno.remove(this.shared.directory, { recursive: true });
    this.shared = null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Broker.killAll();
    await Deno.remove(this.directory, { recursive: true });
  }
}
