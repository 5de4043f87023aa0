/** Handles the brokers' reports of delayed writes on the active controller, and acts on them (ADR 69). */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { type Clock, every, type Timer } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type {
  NewLeader,
  ReportedPartition,
  SlowBroker,
  WaitReport,
  WaitResponse,
} from "../../../protocol/wait_report.ts";
import type { RaftListener } from "../../../raft/raft_listener.ts";
import { isActive, type MetadataImage } from "../../image/metadata_image.ts";
import { DEMOTION_KEY } from "../../slow_broker/rules.ts";
import { SlowBrokerDetector } from "../../slow_broker/slow_broker_detector.ts";
import { requireBroker } from "../brokers.ts";
import type { Controller } from "../controller.ts";
import { isNotController } from "../operation.ts";
import { Bypass } from "./bypass.ts";
import { isCopyTarget } from "./copy_targets.ts";
import { actEarly, type EarlyAction } from "./early_action.ts";
import { Handover } from "./handover.ts";

const CHECK_INTERVAL_MS = 500;

export interface SlowBrokerManagerOptions {
  readonly nodeId: number;
  readonly controller: Pick<
    Controller,
    "inspect" | "read" | "submitUnconfirmed" | "mayLead" | "onLeadersChanged"
  >;
  /** Returns the brokers from which this controller gets neither requests nor responses. */
  readonly unresponsiveBrokers: () => readonly number[];
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class SlowBrokerManager implements RaftListener {
  private detector = this.newDetector();
  private timer: Timer | null = null;
  /** Settles once the actions in progress are committed or have failed. */
  private acting: Promise<void> | null = null;

  constructor(private readonly options: SlowBrokerManagerOptions) {
    const { controller, clock } = options;
    controller.mayLead = (id, isr) => this.mayLead(id, isr);
    controller.onLeadersChanged = (leaderIds) =>
      this.detector.cooldown.onLeadersChanged(leaderIds, clock.monotonic());
  }

  private newDetector(): SlowBrokerDetector {
    return new SlowBrokerDetector({
      isCopyTarget: (id) => isCopyTarget(id, this.image, this.options.config),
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
    if (this.bypasses().some(({ brokerId }) => brokerId === id)) return false;
    const { slowBrokerId, links } = this.detector;
    const isHealthy = id !== slowBrokerId && isr.every((follower) => links.canReach(follower, id));
    return isHealthy || !this.options.config.boolean(DEMOTION_KEY);
  }

  /** Whether a periodic election may return leaderships to a broker. An operator's election need not wait. */
  allowsReturn(id: number): boolean {
    return this.detector.cooldown.allowsReturn(id, this.options.clock.monotonic());
  }

  /** A new controller decides again from the next reports. */
  handleLeaderChange(): void {
    this.stop();
  }

  /** Throws NOT_CONTROLLER or STALE_BROKER_EPOCH. */
  async onReport(sender: number, brokerEpoch: number, report: WaitReport): Promise<WaitResponse> {
    const { controller, clock } = this.options;
    controller.inspect((context) => requireBroker(sender, brokerEpoch, context));
    const { image } = this;
    // The time for which a broker was down must not count against it once it has returned.
    const unreachable = report.unreachable.filter((id) => isActive(image, id));
    this.detector.report(sender, { ...report, unreachable }, image, clock.monotonic());
    this.timer ??= every(clock, CHECK_INTERVAL_MS, () => this.check());
    this.act();
    const { delayedPartitions } = report;
    // The other brokers need the decision now, and learn of elections from the metadata log.
    if (sender === this.detector.slowBrokerId) await this.acting;
    const find = ({ image }: { image: MetadataImage }) => newLeadersOf(delayedPartitions, image);
    const newLeaders = controller.inspect(find).length > 0 ? await controller.read(find) : [];
    const bypassedIds = this.bypasses().map(({ brokerId }) => brokerId).filter((id) =>
      this.mayActOn(id)
    );
    return { slowBroker: this.slowBroker, newLeaders, bypassedIds };
  }

  private check(): void {
    this.detector.check(this.image, this.options.clock.monotonic());
    if (!this.detector.isIdle) return;
    this.timer?.cancel();
    this.timer = null;
  }

  private bypasses(): Bypass[] {
    const { unresponsiveBrokers, nodeId } = this.options;
    return Bypass.plan(unresponsiveBrokers(), this.detector.links, nodeId);
  }

  onFenced(id: number): void {
    this.detector.cooldown.onFailover([id], this.options.clock.monotonic());
  }

  private mayActOn(id: number): boolean {
    const { slowBrokerId, cooldown } = this.detector;
    return id === slowBrokerId || cooldown.allows(id, this.options.clock.monotonic());
  }

  private plan(): EarlyAction[] {
    const isEnabled = this.options.config.boolean(DEMOTION_KEY);
    const handovers = isEnabled ? Handover.plan(this.detector, this.image) : [];
    return [...this.bypasses(), ...handovers].filter(({ brokerId }) => this.mayActOn(brokerId));
  }

  /** Acts on the current evidence. Must be called when a broker has become unresponsive. */
  act(): void {
    if (this.acting !== null) return;
    const actions = this.plan();
    if (actions.length > 0) this.acting = this.submit(actions).finally(() => this.acting = null);
  }

  private async submit(actions: readonly EarlyAction[]): Promise<void> {
    const { detector, options: { controller, logger, clock } } = this;
    const targetIds = actions.map(({ brokerId }) => brokerId);
    const faultyIds = [...targetIds, ...detector.links.silentLeaders(targetIds)];
    try {
      for (const action of actions) {
        const names = await controller.submitUnconfirmed((context) => actEarly(action, context));
        if (names.length === 0) continue;
        detector.cooldown.onFailover(faultyIds, clock.monotonic());
        const fields = { broker: action.brokerId, partitions: names.length, example: names[0] };
        if (action instanceof Bypass) logger.warn("bypassed an unresponsive broker", fields);
        else {
          detector.onLeadershipMoved(action.brokerId, clock.monotonic());
          logger.warn("moved leadership away from a slow broker", fields);
        }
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

function newLeadersOf(delayed: readonly ReportedPartition[], image: MetadataImage): NewLeader[] {
  return delayed.flatMap(({ topicId, index, leaderEpoch }) => {
    const partition = image.topicsById.get(topicId)?.partitions[index];
    if (partition === undefined || partition.leaderEpoch <= leaderEpoch) return [];
    return [{ topicId, index, leaderId: partition.leader, leaderEpoch: partition.leaderEpoch }];
  });
}
