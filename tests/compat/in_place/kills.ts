/** Kills nodes of either product under an active controller of either product. */
import { CheckError, requireTrue } from "../report.ts";
import type { MixedCluster, Software } from "./cluster.ts";
import { activeController, electController } from "./controller.ts";
import { requireSoftware } from "./guard.ts";
import type { PlannedNode } from "./layout.ts";
import type { Load } from "./load.ts";

/** A busy machine causes elections, and a kill counts only if the controller's product stayed. */
const ATTEMPTS_MAX = 5;

export interface Combination {
  readonly victim: Software;
  readonly controller: Software;
}

/** With this order, each one is possible at a mixed stage of three combined nodes. */
const COMBINATIONS: readonly Combination[] = [
  { victim: "Takhin", controller: "Kafka" },
  { victim: "Kafka", controller: "Takhin" },
  { victim: "Takhin", controller: "Takhin" },
  { victim: "Kafka", controller: "Kafka" },
];

const describe = ({ victim, controller }: Combination): string =>
  `a ${victim} node under a ${controller} controller`;

export class Kills {
  private total = 0;
  /** Only kills in a mixed cluster are counted. */
  private readonly counts = new Map<Combination, number>(COMBINATIONS.map((each) => [each, 0]));

  constructor(private readonly cluster: MixedCluster, private readonly load: Load) {}

  /** Kills and restarts a broker in the rarest possible combination. Returns a summary. */
  async killBroker(): Promise<string> {
    const { cluster, counts } = this;
    const [combination] = COMBINATIONS.filter((each) => this.isPossible(each))
      .sort((a, b) => counts.get(a)! - counts.get(b)!);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const { node: controller } = await electController(cluster, combination.controller);
      const victims = this.victims(combination, controller);
      const victim = victims[this.total % victims.length];
      await this.killAndRestart(victim);
      const { node: successor } = await activeController(cluster);
      if (cluster.software(successor) !== combination.controller) continue;
      if (cluster.isMixed) counts.set(combination, counts.get(combination)! + 1);
      return `node ${victim.id}, ${describe(combination)}`;
    }
    throw new CheckError(`the controller changed during each kill of ${describe(combination)}`);
  }

  /** Kills and restarts the active controller. Returns a summary. */
  async killController(): Promise<string> {
    const { node } = await activeController(this.cluster);
    await this.killAndRestart(node);
    return `node ${node.id}, ${this.cluster.software(node)}`;
  }

  /** Throws `CheckError` unless each combination has occurred. Returns a summary. */
  requireAllCombinations(): string {
    const summary = [...this.counts].map(([each, count]) => `${count} of ${describe(each)}`);
    requireTrue(this.counts.values().every((count) => count > 0), summary.join(", "));
    return `${this.total} kills; while mixed, ${summary.join(", ")}`;
  }

  private isPossible(combination: Combination): boolean {
    return this.cluster.nodes.some((node) =>
      node.isController && this.cluster.software(node) === combination.controller &&
      this.victims(combination, node).length > 0
    );
  }

  private victims({ victim }: Combination, controller: PlannedNode): PlannedNode[] {
    const { cluster } = this;
    return cluster.brokers.filter((node) =>
      node !== controller && cluster.software(node) === victim
    );
  }

  private async killAndRestart(node: PlannedNode): Promise<void> {
    const { cluster, load } = this;
    await cluster.process(node).kill();
    this.total++;
    await load.waitForProgress();
    await requireSoftware(cluster);
    await cluster.start(node);
    await cluster.waitUntilInSync();
  }
}
