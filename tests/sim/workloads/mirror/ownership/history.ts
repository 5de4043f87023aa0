/** One ownership history: both clusters change before, during and after the cutover. */
import { promoteTopics } from "../../../../../client/mirror/promote.ts";
import { rollBackTopics } from "../../../../../client/mirror/rollback.ts";
import { ErrorCode } from "../../../../../protocol/errors.ts";
import { DeleteGroups } from "../../../../../protocol/messages/42_delete_groups.ts";
import { AdminClient } from "../../../clients/admin_client.ts";
import { type EventCounts, Simulation } from "../../../core/simulation.ts";
import { type Command, runToSuccess } from "../commands.ts";
import { injectNodeFault } from "../faults.ts";
import { runOnPair, startMirror } from "../history.ts";
import type { Pair } from "../pair.ts";
import { PROMOTION_TIMEOUT_MS } from "../promotions.ts";
import { awaitResolved, type Site } from "../site.ts";
import { SourceTopics } from "../source_topics.ts";
import { ResourceModel } from "./model.ts";
import {
  CONSUMED_TOPICS,
  createResources,
  GROUP_IDS,
  OFFSET_MAX,
  type Resource,
  SPARE_TOPICS,
} from "./resources.ts";

const CONFIG = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
};

/** The mirror copies metadata and offsets at least once in this time. */
const COPY_INTERVAL_MS = 5500;
const THINK_TIME_MS_MAX = 200;
const ALL_TOPICS = [...CONSUMED_TOPICS, ...SPARE_TOPICS];
const FIRST_STAGE = [CONSUMED_TOPICS[0], SPARE_TOPICS[0]];
const KINDS: readonly Resource["kind"][] = ["topic", "config", "ACL", "offset"];

type Promotion = "planned" | "forced";

/** Seeds cycle through this list. With two promotions, the first one moves only `FIRST_STAGE`. */
const SCENARIOS: readonly (readonly Promotion[])[] = [
  ["planned", "planned"],
  ["forced"],
  ["planned"],
  ["planned", "forced"],
  ["forced", "planned"],
];

class OwnershipHistory {
  private readonly sim: Simulation;
  private readonly models: readonly ResourceModel[];

  constructor(private readonly pair: Pair) {
    this.sim = pair.sim;
    this.models = createResources(pair.sim).map((each) => new ResourceModel(pair, each));
    for (const each of this.models) {
      each.deny = this.models.find(({ resource }) => resource === each.resource.restrictedBy);
    }
  }

  async run(promotions: readonly Promotion[]): Promise<void> {
    const { sim, pair } = this;
    await this.prepare();
    await this.changeUnderFaults();
    for (const [index, promotion] of promotions.entries()) {
      await this.promote(promotion, index === promotions.length - 1 ? null : FIRST_STAGE);
      await this.changeUnderFaults();
    }
    if (sim.chance(30)) await this.changeUnderFaults();
    await this.rollBack(sim.pick([null, CONSUMED_TOPICS, [sim.pick(CONSUMED_TOPICS)]]));
    if (sim.chance(50)) await startMirror(pair);
    await this.change(pair.source, KINDS);
    await this.check();
    if (sim.chance(50)) await this.migrateAgain();
  }

  private async migrateAgain(): Promise<void> {
    const { sim, pair, models } = this;
    const topics = CONSUMED_TOPICS.filter((name) => pair.stateOf(name)!.state === "rolled-back");
    for (const name of topics) await new SourceTopics(pair.mirror).delete(name);
    for (const each of models) if (topics.includes(each.resource.topic!)) each.onTopicDeleted();
    await awaitResolved(sim, () => {
      const missing = topics.find((name) => pair.stateOf(name)?.state !== "mirroring");
      return missing === undefined ? null : `${missing} is not copied again`;
    });
    if (sim.chance(50)) await this.awaitCopies();
    await this.promote("planned", topics);
    await this.change(pair.source, KINDS);
    await this.check();
    sim.count("topic promoted again");
  }

  private async prepare(): Promise<void> {
    const { sim, pair, pair: { source } } = this;
    await pair.start();
    for (const topic of [...CONSUMED_TOPICS, SPARE_TOPICS[0]]) {
      await pair.sourceTopics.create(topic);
    }
    const options = { name: "writer", topics: [], transactionVersion: null };
    const writer = pair.createWriter(source, { ...options, batchRecordsMax: OFFSET_MAX });
    for (const each of CONSUMED_TOPICS.map((topic) => ({ topic, partition: 0 }))) {
      await awaitResolved(sim, async () => {
        await writer.write([each]);
        const end = source.leaderOf(each)?.partition.log.highWatermark ?? 0;
        return end >= OFFSET_MAX ? null : `${each.topic} rejects writes`;
      });
    }
    await this.change(source, KINDS);
    await startMirror(pair);
    await this.awaitCopies();
  }

  /** Deleting a topic that is being copied fails or restarts its copy by design, so that is not generated. */
  private changePercent(site: Site, { resource, owner }: ResourceModel): number {
    const isSource = site === this.pair.source;
    if (resource.kind !== "topic") return isSource ? 60 : owner === "mirror" ? 40 : 20;
    if (owner === "mirror") return isSource ? 30 : 50;
    return isSource && resource.read(site) === null ? 15 : 0;
  }

  private async change(site: Site, kinds: readonly Resource["kind"][]): Promise<void> {
    const { sim, models } = this;
    await Promise.all(kinds.map(async (kind) => {
      const client = site.createClient(THINK_TIME_MS_MAX);
      for (const model of sim.shuffled(models.filter(({ resource }) => resource.kind === kind))) {
        if (!sim.chance(this.changePercent(site, model))) continue;
        do {
          await client.think();
          await model.change(site, client);
        } while (kind === "ACL" && sim.chance(25));
      }
    }));
  }

  private async changeUnderFaults(): Promise<void> {
    const { sim, pair, pair: { source, mirror } } = this;
    const injectFault = async (site: Site, percent: number): Promise<void> => {
      await sim.sleep(sim.between(0, 2000));
      if (sim.chance(percent)) await injectNodeFault(pair, site);
    };
    await Promise.all([
      this.change(source, KINDS),
      this.change(mirror, KINDS),
      injectFault(source, 30),
      injectFault(mirror, 80),
    ]);
    await this.check();
  }

  private awaitHealthy(): Promise<void> {
    const { sim, source, mirror } = this.pair;
    return awaitResolved(sim, () => source.healthProblem() ?? mirror.healthProblem());
  }

  private async awaitCopies(): Promise<void> {
    for (const each of this.models) await awaitResolved(this.sim, () => each.copyProblem());
  }

  private async check(): Promise<void> {
    await this.awaitHealthy();
    await this.sim.sleep(COPY_INTERVAL_MS);
    await this.awaitCopies();
    await Promise.all(this.models.map((each) => each.checkRetained()));
  }

  /** Deletes a group that has local commits, so that its copy must resume. */
  private async returnGroup(): Promise<void> {
    const { sim, models, pair: { mirror } } = this;
    const used = models.filter((each) =>
      each.resource.kind === "offset" && each.owner === "source" && each.hasLocalChange
    );
    if (used.length === 0) return;
    const { groupId } = sim.pick(used).resource;
    await new AdminClient(mirror.createClient(), mirror.ids)
      .request(
        DeleteGroups,
        2,
        { groupsNames: [groupId!] },
        ({ results }) => results[0].errorCode,
        {
          accepted: [ErrorCode.GROUP_ID_NOT_FOUND],
        },
      );
    for (const each of models) if (each.resource.groupId === groupId) each.onGroupDeleted();
  }

  /** If `stage` is null, this is the cutover. */
  private async promote(promotion: Promotion, stage: readonly string[] | null): Promise<void> {
    const { sim, pair, pair: { source, mirror } } = this;
    const isForced = promotion === "forced";
    if (sim.chance(40)) await this.returnGroup();
    await this.change(source, ["config", "ACL", "offset"]);
    const moving = this.models.filter(({ owner, resource }) =>
      stage ? owner === "source" && stage.includes(resource.topic!) : owner !== "mirror"
    );
    const copied = moving.filter(({ owner }) => !isForced && owner === "source");
    const checks = await Promise.all(copied.map((each) => each.expectFinalCopy()));
    const remaining = ALL_TOPICS.filter((name) => pair.stateOf(name)?.state === "mirroring");
    const topics = stage ?? sim.pick([null, remaining]);
    const acceptedGroups: string[] = [];
    // The source's consumers must have stopped before a planned promotion.
    const changeMeanwhile = async (site: Site): Promise<void> => {
      await sim.sleep(sim.between(0, isForced ? 0 : 1000));
      await this.change(site, isForced ? ["config", "ACL", "offset"] : ["config", "ACL"]);
    };
    const command = promoteAccepting({ topics, isForced, acceptedGroups });
    await Promise.all([
      runToSuccess(pair, `${promotion} promotion`, command),
      ...[source, mirror].map(changeMeanwhile),
    ]);
    await this.awaitHealthy();
    for (const id of acceptedGroups) {
      const isUsed = moving.some((each) => each.resource.groupId === id && each.mayHaveLocalChange);
      if (isUsed) sim.count("group offsets accepted");
      else sim.fail(`group ${id} blocked the promotion without a local commit`);
    }
    await Promise.all(checks.map((check) => check(acceptedGroups)));
    await Promise.all(moving.map((each) => each.move()));
    for (const each of this.models) if (stage && each.resource.topic === null) each.share();
  }

  private async rollBack(topics: readonly string[] | null): Promise<void> {
    const { pair, models } = this;
    const isIntact = (name: string): boolean =>
      pair.stateOf(name)?.sourceTopicId === pair.source.image.topicsByName.get(name)?.id;
    const selected = topics ?? ALL_TOPICS.filter((name) => pair.stateOf(name) && isIntact(name));
    const checks = await Promise.all(
      models.filter(({ resource: { kind, topic } }) =>
        kind === "offset" && selected.includes(topic!)
      )
        .map((each) => each.expectRollback()),
    );
    const options = { topics: selected, execute: true };
    await runToSuccess(pair, "rollback", (client, to) => rollBackTopics(client, to, options));
    await this.awaitHealthy();
    await Promise.all(checks.map((check) => check()));
    for (const each of models) {
      const { kind, topic } = each.resource;
      const staysPromoted = CONSUMED_TOPICS.includes(topic!) && !selected.includes(topic!);
      if (kind === "topic" || (kind === "ACL" && !staysPromoted)) each.share();
    }
  }
}

/** The operator accepts the offsets of exactly those groups that block the promotion. */
function promoteAccepting(
  choices: { topics: readonly string[] | null; isForced: boolean; acceptedGroups: string[] },
): Command {
  const options = { ...choices, timeoutMs: PROMOTION_TIMEOUT_MS, idleMs: 500 };
  return async (client, source) => {
    for (;;) {
      const acceptedGroups = [...choices.acceptedGroups];
      const { blockers } = await promoteTopics(client, source, { ...options, acceptedGroups });
      const blocking = GROUP_IDS.filter((id) =>
        !acceptedGroups.includes(id) && blockers.some(({ resource }) => resource === `group:${id}`)
      );
      if (blocking.length === 0) return { blockers };
      choices.acceptedGroups.push(...blocking);
    }
  };
}

/** Returns the event log. Throws `InvariantViolationError`. */
export function simulateOwnership(seed: number, counts: EventCounts = new Map()): Promise<string> {
  const promotions = SCENARIOS[(seed - 1) % SCENARIOS.length];
  const replay = `MIRROR_SEED=${seed} MIRROR_RUNS=1 (${promotions.join(", ")})`;
  const script = (pair: Pair) => new OwnershipHistory(pair).run(promotions);
  return runOnPair(new Simulation(seed, counts), replay, script, CONFIG);
}
