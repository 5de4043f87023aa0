/** Handles the brokers' reports of delayed writes on the active controller, and acts on them (ADR 69). */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { type Clock, every, type Timer } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type {
  DelayedPartition,
  NewLeader,
  SlowBroker,
  WaitReport,
  WaitResponse,
} from "../../../protocol/wait_report.ts";
import type { RaftListener } from "../../../raft/raft_listener.ts";
import type { MetadataImage } from "../../image/metadata_image.ts";
import { DEMOTION_KEY } from "../../slow_broker/rules.ts";
import { SlowBrokerDetector } from "../../slow_broker/slow_broker_detector.ts";
import { requireBroker } from "../brokers.ts";
import type { Controller } from "../controller.ts";
import { isNotController } from "../operation.ts";
import { Handover, handOver } from "./slow_leaders.ts";

const CHECK_INTERVAL_MS = 500;

export interface SlowBrokerManagerOptions {
  readonly controller: Pick<Controller, "inspect" | "read" | "submitUnconfirmed" | "mayLead">;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class SlowBrokerManager implements RaftListener {
  private detector = this.newDetector();
  private timer: Timer | null = null;
  /** Settles once the handover in progress is committed or has failed. */
  private handover: Promise<void> | null = null;

  constructor(private readonly options: SlowBrokerManagerOptions) {
    options.controller.mayLead = (id, isr) => this.mayLead(id, isr);
  }

  private newDetector(): SlowBrokerDetector {
    return new SlowBrokerDetector({
      onDetected: (broker, why) =>
        this.options.logger.warn("detected a slow broker", { broker, why }),
      onCleared: (broker, why) =>
        this.options.logger.info("broker is no longer treated as slow", { broker, why }),
    });
  }

  private get image(): MetadataImage {
    return this.options.controller.inspect(({ image }) => image);
  }

  get slowBroker(): SlowBroker | null {
    const { config, clock } = this.options;
    const decision = this.detector.describe(clock.monotonic());
    return decision && { ...decision, isDemoted: config.boolean(DEMOTION_KEY) };
  }

  private mayLead(id: number, isr: readonly number[]): boolean {
    const { slowBrokerId, links } = this.detector;
    const isHealthy = id !== slowBrokerId && isr.every((follower) => links.canReach(follower, id));
    return isHealthy || !this.options.config.boolean(DEMOTION_KEY);
  }

  /** A new controller decides again from the next reports. */
  handleLeaderChange(): void {
    this.stop();
  }

  /** Throws NOT_CONTROLLER or STALE_BROKER_EPOCH. */
  async onReport(sender: number, brokerEpoch: number, report: WaitReport): Promise<WaitResponse> {
    const { controller, config, clock } = this.options;
    controller.inspect((context) => requireBroker(sender, brokerEpoch, context));
    const { image } = this;
    // The detector keeps an entry for each ID.
    const unreachable = report.unreachable.filter((id) => image.brokers.has(id));
    this.detector.report(sender, { ...report, unreachable }, image, clock.monotonic());
    this.timer ??= every(clock, CHECK_INTERVAL_MS, () => this.check());
    const { slowBroker } = this;
    // A handover visits every partition, so it does not run for every report.
    const isDue = unreachable.length > 0 || sender === slowBroker?.id ||
      slowBroker?.hasLostLeadership === false;
    if (isDue && config.boolean(DEMOTION_KEY)) {
      this.handover ??= this.moveLeaderships().finally(() => this.handover = null);
    }
    const { delayedPartitions } = report;
    // The other brokers need the decision now, and learn of elections from the metadata log.
    if (sender === slowBroker?.id) await this.handover;
    const find = ({ image }: { image: MetadataImage }) => newLeadersOf(delayedPartitions, image);
    const newLeaders = controller.inspect(find).length > 0 ? await controller.read(find) : [];
    return { slowBroker: this.slowBroker, newLeaders };
  }

  private check(): void {
    this.detector.check(this.image, this.options.clock.monotonic());
    if (!this.detector.isIdle) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private async moveLeaderships(): Promise<void> {
    const { controller, logger } = this.options;
    try {
      for (const handover of Handover.plan(this.detector, this.image)) {
        const names = await controller.submitUnconfirmed((context) => handOver(handover, context));
        if (names.length === 0) continue;
        this.detector.onLeadershipMoved(handover.leader);
        const fields = { broker: handover.leader, partitions: names.length, example: names[0] };
        logger.warn("moved leadership away from a slow broker", fields);
      }
    } catch (error) {
      if (isNotController(error)) return;
      logger.warn("failed to move leadership", { error: String(error) });
    }
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
    this.detector = this.newDetector();
  }
}

function newLeadersOf(delayed: readonly DelayedPartition[], image: MetadataImage): NewLeader[] {
  return delayed.flatMap(({ topicId, index, leaderEpoch }) => {
    const partition = image.topicsById.get(topicId)?.partitions[index];
    if (partition === undefined || partition.leaderEpoch <= leaderEpoch) return [];
    return [{ topicId, index, leaderId: partition.leader, leaderEpoch: partition.leaderEpoch }];
  });
}
