/** Performs random operator actions on a tiered cluster, and compares it with a model after each. */
import { TAKEOVER_KEY } from "../../../../cluster/image/incarnation.ts";
import { assert, assertRejects } from "../../../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { CHECKPOINTS_PREFIX, MANIFEST_NAME, STORE_KEY } from "../../../../storage/remote/layout.ts";
import { readOwner } from "../../../../storage/remote/store_owner.ts";
import { ForeignObjects } from "../foreign_objects.ts";
import { restoreNode } from "../restore_node.ts";
import type { TieredCluster } from "../tiered_cluster.ts";
import { ModeledTopic } from "./modeled_topic.ts";
import { RETENTION_MS } from "./topic_model.ts";

const NAMES = ["a", "b", "shop.public"];
const DIVERGED = /takhin remote restore/;

/** Long enough for two heartbeats. */
const HEARTBEAT_TASKS = 32;

export class Operator {
  private readonly topics = new Map<string, ModeledTopic>();
  private readonly foreign: ForeignObjects;
  private readonly backups: { disks: MemoryFiles[]; topics: ModeledTopic[] }[] = [];

  private readonly actions: Readonly<Record<string, () => Promise<unknown>>> = {
    "changes a cleanup policy": () => this.changePolicy(),
    "changes retention": () =>
      this.anyTopic.alter({ "retention.ms": `${this.sim.pick([-1, RETENTION_MS])}` }),
    "re-creates a topic": () => this.create(this.sim.pick(NAMES)),
    "copies the data directories": () => this.backUp(),
    "rolls back": () => this.rollBack(),
    "starts a clone": () => this.startClone(),
    "restores": () => this.restore(false),
    "loses an object and restores": () => this.restore(true),
    "loses an object whose records are local": () => this.loseRedundantObject(),
    "undoes a restore": () => this.undoRestore(),
  };

  constructor(private readonly cluster: TieredCluster, private readonly ids: readonly number[]) {
    this.foreign = new ForeignObjects(cluster.store);
  }

  private get sim(): TieredCluster["sim"] {
    return this.cluster.sim;
  }

  private get anyTopic(): ModeledTopic {
    return this.sim.pick([...this.topics.values()]);
  }

  async run(steps: number): Promise<void> {
    const { sim, cluster } = this;
    for (const name of NAMES) await this.create(name);
    await this.backUp();
    for (let step = 0; step < steps; step++) {
      for (const topic of this.topics.values()) if (sim.chance(70)) await topic.write();
      await cluster.runTasks(sim.between(0, 10));
      await this.check();
      const [name, action] = sim.pick(Object.entries(this.actions));
      sim.log(`THE OPERATOR ${name}`);
      await action();
      await this.check();
    }
    await this.settle();
    await this.check();
  }

  private async check(isRestored = false): Promise<void> {
    this.foreign.assertUnchanged();
    for (const topic of this.topics.values()) {
      await topic.check(this.ids.length > 1 || (isRestored && topic.model.isCompacted));
    }
  }

  /** Waits until the store has everything, so that a restore may lose nothing. */
  private async settle(): Promise<void> {
    const { cluster } = this;
    await cluster.runTasks(HEARTBEAT_TASKS);
    for (const id of this.ids) {
      await cluster.untilNoProblems(id);
      const { claim } = cluster.tiering(id);
      await claim.require();
      await cluster.until("the twin has stopped", () => !claim.hasTwin);
    }
    await cluster.runTasks(10);
  }

  private async start(): Promise<void> {
    await this.cluster.start(...this.ids);
    for (const name of this.topics.keys()) await this.cluster.inSync(name, this.ids);
  }

  private async create(name: string): Promise<void> {
    const { cluster, sim, topics } = this;
    if (topics.has(name)) await cluster.deleteTopic(name);
    const policy = sim.pick(["delete", "compact", "compact", "compact,delete", ""]);
    const created = await ModeledTopic.create(cluster, name, policy);
    topics.set(name, created);
    this.foreign.addNear(created.topic.prefix);
    await created.write();
  }

  /** A topic that may have evicted records cannot become compacted. */
  private async changePolicy(): Promise<void> {
    const topic = this.anyTopic;
    const compacted = topic.model.isCompacted ? ["compact", "compact,delete"] : [];
    await topic.alter({ "cleanup.policy": this.sim.pick(["delete", "delete", "", ...compacted]) });
  }

  private async backUp(): Promise<void> {
    const { cluster, sim } = this;
    if (sim.chance(50)) await cluster.stop(...this.ids);
    else if (sim.chance(30)) cluster.kill();
    this.backups.push({ disks: cluster.copyDisks(), topics: [...this.topics.values()] });
    await this.start();
  }

  /** Starts a backup, and tries to destroy its topics. */
  private async misuseBackup(): Promise<TieredCluster> {
    const { cluster, sim, ids } = this;
    const { disks, topics } = sim.pick(this.backups);
    const copy = cluster.clone(disks);
    await copy.start(...ids);
    const [written, deleted, expired] = sim.shuffled(topics).map(({ topic }) => topic.in(copy));
    await copy.deleteTopic(deleted.name);
    await expired.alter({ "cleanup.policy": "delete", "retention.ms": "1" });
    for (const id of ids) await copy.untilProblem(DIVERGED, id);
    await assertRejects(() => written.write(1, { key: "k" }), Error, "KAFKA_STORAGE_ERROR");
    await copy.stop(...ids);
    await copy.start(...ids);
    await copy.runTasks(10);
    return copy;
  }

  private async startClone(): Promise<void> {
    await this.cluster.tiering().claim.require();
    const clone = await this.misuseBackup();
    await this.anyTopic.write();
    clone.kill();
  }

  private async rollBack(): Promise<void> {
    await this.settle();
    this.cluster.kill();
    (await this.misuseBackup()).kill();
    if (this.sim.chance(50)) await this.start();
    else await this.restoreStopped([]);
  }

  private async restore(losesObject: boolean): Promise<void> {
    const { cluster, sim } = this;
    await this.settle();
    await assertRejects(() => restoreNode(cluster.clone([]), this.ids), Error, "running");
    cluster.kill();
    if (!losesObject) return await this.restoreStopped([]);
    const { topic, model } = this.anyTopic;
    const checkpoints = cluster.store.keys(CHECKPOINTS_PREFIX).filter((key) =>
      /\d\.checkpoint$/.test(key)
    );
    if (topic.entries.length === 0 || sim.chance(30)) {
      const manifests = topic.entries.length > 0 ? [topic.prefix + MANIFEST_NAME] : [];
      this.lose(sim.pick([STORE_KEY, ...manifests, ...checkpoints.slice(-2, -1)]));
      return await this.restoreStopped([], true);
    }
    const { name, baseOffset, nextOffset } = sim.pick(topic.entries);
    this.lose(topic.prefix + name);
    // The object may have had the tombstone of any earlier record.
    model.lose(model.isCompacted ? 0 : baseOffset, nextOffset);
    await this.restoreStopped(model.isCompacted ? [topic.name] : [], true);
  }

  private lose(key: string): void {
    this.sim.log(`${key} is lost`);
    assert(this.cluster.store.objects.delete(key));
  }

  /** The config files are lost with the disks, and the operator may restore twice. */
  private async restoreStopped(
    staleKeyTopics: readonly string[],
    acceptsLoss = false,
  ): Promise<void> {
    const { cluster, sim, ids } = this;
    for (const id of ids) cluster.node(id).config["log.retention.ms"] = null;
    for (let count = sim.between(1, 2); count > 0; count--) {
      await restoreNode(cluster, ids, { staleKeyTopics, acceptsLoss });
    }
    await this.start();
    await this.check(true);
    await cluster.runTasks();
    // Later topics inherit it again.
    await cluster.stop(...ids);
    for (const id of ids) cluster.node(id).config["log.retention.ms"] = "-1";
    await this.start();
  }

  private async loseRedundantObject(): Promise<void> {
    await this.settle();
    const { topic, model } = this.anyTopic;
    if (!model.isCompacted || topic.entries.length === 0) return this.lose(STORE_KEY);
    const { name } = this.sim.pick(topic.entries);
    this.lose(topic.prefix + name);
    await this.cluster.stop(...this.ids);
    await this.start();
    await this.cluster.until(
      "it is replaced",
      () => topic.entries.every((each) => each.name !== name),
    );
  }

  private async undoRestore(): Promise<void> {
    const { cluster, sim, ids } = this;
    await this.settle();
    const rehearsal = cluster.clone([]);
    await restoreNode(rehearsal, ids, { mayFenceRunning: true });
    if (sim.chance(70)) {
      await rehearsal.start(...ids);
      for (const { topic } of this.topics.values()) {
        await topic.in(rehearsal).write(7, { key: "key 1" });
      }
    }
    await cluster.untilProblem(DIVERGED);
    rehearsal.kill();
    await cluster.stop(...ids);
    const { generation } = (await readOwner(cluster.store.connect()))!.owner;
    for (const id of ids) cluster.node(id).config[TAKEOVER_KEY] = `${generation + 1}`;
    await this.start();
    for (const id of ids) cluster.node(id).config[TAKEOVER_KEY] = null;
    await this.settle();
  }
}
