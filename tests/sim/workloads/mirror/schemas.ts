/** One schema history: both registries assign IDs during a staged cutover and a rollback. */
import { topicResource, writeConfigs } from "../../../../client/admin/configs.ts";
import { ClusterClient } from "../../../../client/cluster.ts";
import type { Finding } from "../../../../client/mirror/cutover.ts";
import { promoteTopics } from "../../../../client/mirror/promote.ts";
import { rollBackTopics } from "../../../../client/mirror/rollback.ts";
import { SCHEMAS_TOPIC } from "../../../../config/internal_topics.ts";
import { SCHEMA_ID_MAX, USED_SCHEMA_IDS } from "../../../../config/used_schema_ids.ts";
import { schedulerOf } from "../../../../lib/async/scheduler.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { RegistryError } from "../../../../services/registry/core/errors.ts";
import { Registration } from "../../../../services/registry/core/registering.ts";
import { importRegistry } from "../../../../services/registry/migration/import_registry.ts";
import { Registry } from "../../../../services/registry/registry.ts";
import { parserOf, withParsers } from "../../../../services/registry/schemas/parsers.ts";
import { produceRecords } from "../../../support/topics.ts";
import { type EventCounts, InvariantViolationError, Simulation } from "../../core/simulation.ts";
import { ClientProcess } from "../client/client_process.ts";
import { runToSuccess } from "./commands.ts";
import { readEntries } from "./entries.ts";
import { injectNodeFault } from "./faults.ts";
import { runOnPair, startMirror } from "./history.ts";
import type { Pair } from "./pair.ts";
import { PROMOTION_TIMEOUT_MS } from "./promotions.ts";
import { awaitResolved, CLIENT_ADDRESS, type Site } from "./site.ts";

const FIRST = "orders";
const LAST = "payments";
const READ_ONLY = 42205;

/** When `_schemas` is promoted. Seeds cycle through this list. */
const SCENARIOS = ["first", "never", "forced", "last"] as const;

type Scenario = typeof SCENARIOS[number];

const isAboutSchemas = ({ resource }: Finding): boolean => resource === SCHEMAS_TOPIC;

/** The clients of one cluster. Each record's value has its schema's ID and name. */
class SchemaUsers {
  readonly client: ClusterClient;
  private readonly registry: Registry;
  private schemas = 0;

  constructor(private readonly site: Site) {
    const { sim, network, name, bootstrapServers } = site;
    const { process: clock, connect } = new ClientProcess(network, name, CLIENT_ADDRESS);
    const random = new SeededRandom(sim.between(1, 2 ** 30));
    const open = (): ClusterClient =>
      new ClusterClient({ clock, connect, random, bootstrapServers });
    const log = (message: string): void => sim.log(`the ${name}'s registry: ${message}`);
    this.client = open();
    this.registry = new Registry({
      connect: open,
      clock,
      random,
      scheduler: schedulerOf(clock),
      logger: { debug: log, info: log, warn: log, error: log },
      replicationFactor: () => site.ids.length,
    });
  }

  /** Returns the value for a record, or null if the registry is read-only. */
  async register(topic: string): Promise<string | null> {
    const name = `${this.site.name}${this.schemas++}`;
    const text = JSON.stringify({ type: "enum", name, symbols: ["A"] });
    const schema = { type: "AVRO", text, references: [], metadata: null, ruleSet: null };
    try {
      const { id } = await this.registry.change(({ state, parser }) =>
        new Registration(state, parser).register(`${topic}-${name}`, schema, { normalize: false })
      );
      this.site.sim.count(`schema registered in the ${this.site.name}`);
      return `${id} ${name}`;
    } catch (error) {
      if (error instanceof RegistryError && error.code === READ_ONLY) return null;
      throw error;
    }
  }

  async write(topic: string): Promise<void> {
    const { sim } = this.site;
    for (let count = sim.between(1, 3); count > 0; count--) {
      const asciiValue = await this.register(topic);
      if (asciiValue === null) return;
      await produceRecords(this.client, topic, [{ asciiValue, timestamp: sim.clock.now() }], 0);
    }
  }

  async importFrom(other: SchemaUsers): Promise<void> {
    const schemas = await other.registry.readLatest(({ state }) =>
      state.subjects().flatMap((subject) => state.sortedVersions(subject))
        .map((schema) => ({ ...schema, hasGuid: true }))
    );
    await importRegistry(this.registry, { schemas, configs: new Map() });
    this.site.sim.count(`schemas imported into the ${this.site.name}`);
  }

  /** No record may decode with another schema, and those of `complete` topics must decode. */
  async check(complete: readonly string[]): Promise<void> {
    const { site } = this;
    await site.untilReplicated([FIRST, LAST]);
    const state = await this.registry.readLatest((view) => view.state);
    for (const each of site.partitionsOf([FIRST, LAST])) {
      for (const { value } of readEntries(site.leaderOf(each)!.partition.log)) {
        const [id, written] = value!.split(" ");
        const decoded = JSON.parse(state.byId(Number(id))?.text ?? "{}").name;
        if (decoded === written) site.sim.count("record decoded");
        else if (decoded !== undefined || complete.includes(each.topic)) {
          throw new InvariantViolationError(
            `a record of ${each.topic} was written with schema ${written} (ID ${id}), but the ` +
              `${site.name} decodes it with ${decoded ?? "none"}`,
          );
        }
      }
    }
  }
}

class SchemaHistory {
  private readonly source: SchemaUsers;
  private readonly mirror: SchemaUsers;

  constructor(private readonly pair: Pair) {
    this.source = new SchemaUsers(pair.source);
    this.mirror = new SchemaUsers(pair.mirror);
  }

  async run(scenario: Scenario): Promise<void> {
    const { pair: { sim }, source, mirror } = this;
    const schemasIf = (...when: Scenario[]): string[] =>
      when.includes(scenario) ? [SCHEMAS_TOPIC] : [];
    await this.prepare(scenario);
    await this.promote([FIRST, ...schemasIf("first", "forced")], scenario === "forced");
    await this.writeInBoth(FIRST, LAST);
    await mirror.check(scenario === "forced" ? [] : [FIRST]);
    await this.promote([LAST, ...schemasIf("last")], false);
    await mirror.check([FIRST, LAST]);
    await mirror.write(LAST);
    if (sim.chance(50)) await source.register("other");
    await this.rollBack([FIRST, ...sim.chance(50) ? schemasIf("first", "last") : []]);
    await source.check([FIRST, LAST]);
    await this.writeInBoth(LAST, FIRST);
    await this.rollBack([LAST]);
    await source.check([FIRST, LAST]);
  }

  private async prepare(scenario: Scenario): Promise<void> {
    const { pair, pair: { sim }, source } = this;
    await pair.start();
    for (const topic of [FIRST, LAST]) await pair.sourceTopics.create(topic);
    await source.write(FIRST);
    if (sim.chance(50)) {
      // The source has had a mirror too, and its IDs may be above or below the ones here.
      const all = sim.between(Math.floor(SCHEMA_ID_MAX / 16), Math.floor(SCHEMA_ID_MAX / 2));
      const used = JSON.stringify({ byContext: {}, all });
      await writeConfigs(source.client, topicResource(SCHEMAS_TOPIC), [[USED_SCHEMA_IDS, used]]);
      await pair.source.untilReplicated([SCHEMAS_TOPIC]);
    }
    await source.write(LAST);
    await startMirror(pair, scenario === "never" ? SCHEMAS_TOPIC : null);
    const copied = [FIRST, LAST, ...scenario === "never" ? [] : [SCHEMAS_TOPIC]];
    await awaitResolved(sim, () => copied.find((topic) => pair.stateOf(topic) === null) ?? null);
    await source.write(FIRST);
  }

  private async writeInBoth(here: string, there: string): Promise<void> {
    const { pair, source, mirror } = this;
    await Promise.all([mirror.write(here), source.write(there)]);
    if (pair.sim.chance(50)) await injectNodeFault(pair, pair.mirror);
    await this.awaitHealthy();
    await awaitResolved(pair.sim, () => {
      const committedIn = (site: Site) =>
        site.leaderOf({ topic: there, partition: 0 })?.partition.log.highWatermark;
      const theirs = committedIn(pair.source);
      const ours = committedIn(pair.mirror);
      return pair.stateOf(there)!.state !== "mirroring" || theirs === ours ? null : `${there} lags`;
    });
  }

  private awaitHealthy(): Promise<void> {
    const { sim, source, mirror } = this.pair;
    return awaitResolved(sim, () => source.healthProblem() ?? mirror.healthProblem());
  }

  /** The operator imports the source's schemas only if they block the promotion. */
  private async promote(topics: readonly string[], isForced: boolean): Promise<void> {
    const options = { topics, isForced, timeoutMs: PROMOTION_TIMEOUT_MS, idleMs: 500 };
    let isBlocked = false;
    const run = (): Promise<void> =>
      runToSuccess(this.pair, "promote", async (client, source) => {
        const { blockers } = await promoteTopics(client, source, options);
        isBlocked = blockers.some(({ message }) => message.includes("lacks the source's schemas"));
        return { blockers: isBlocked ? [] : blockers };
      }).then(() => this.awaitHealthy());
    await run();
    if (topics.every((topic) => this.pair.stateOf(topic)!.state === "promoted")) return;
    await this.mirror.importFrom(this.source);
    await run();
    if (isBlocked) throw new InvariantViolationError("schemas are missing after their import");
  }

  /** The operator omits `_schemas` if that blocks the rollback, and imports schemas only after a warning. */
  private async rollBack(topics: readonly string[]): Promise<void> {
    let isWarned = false;
    await runToSuccess(this.pair, "rollback", async (client, source) => {
      const options = { topics, execute: true, appends: true };
      let result = await rollBackTopics(client, source, options);
      if (result.blockers.some(({ message }) => message.includes("changed in both clusters"))) {
        result = await rollBackTopics(client, source, { ...options, topics: topics.slice(0, 1) });
      }
      isWarned ||= result.warnings.some(isAboutSchemas);
      return result;
    });
    await this.awaitHealthy();
    if (isWarned) await this.source.importFrom(this.mirror);
  }
}

/** Returns the event log. Throws `InvariantViolationError`. */
export async function simulateSchemas(
  seed: number,
  counts: EventCounts = new Map(),
): Promise<string> {
  // An import takes real time, which would make the history depend on more than its seed.
  await withParsers(() => parserOf("AVRO"));
  const scenario = SCENARIOS[(seed - 1) % SCENARIOS.length];
  const replay = `MIRROR_SEED=${seed} MIRROR_RUNS=1 (_schemas promoted: ${scenario})`;
  return runOnPair(
    new Simulation(seed, counts),
    replay,
    (pair) => new SchemaHistory(pair).run(scenario),
  );
}
