/** Polls other brokers for their time, and logs when the system clock is distrusted. */
import type { Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { isActive, type MetadataImage } from "../image/metadata_image.ts";
import type { CorroboratedClock } from "./corroborated_clock.ts";
import { TIME_QUERY, timeIn } from "./time_query.ts";

const CHECK_INTERVAL_MS = 1_000;
const POLL_INTERVAL_MS = 10_000;

/** A slower response, such as one that this process read after a pause, is too imprecise. */
const ROUND_TRIP_MS_MAX = 5_000;

/** With this broker, enough to outvote two wrong clocks. */
const PEERS_MAX = 4;

export interface ClockMonitorOptions {
  readonly nodeId: number;
  readonly clock: CorroboratedClock;
  readonly logger: LogOutput;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly image: () => MetadataImage;
}

interface Sample {
  readonly receivedMs: number;
  /** The broker's time minus the local monotonic time, or null if it does not report its time. */
  readonly offsetMs: number | null;
}

export class ClockMonitor {
  private readonly samples = new Map<number, Sample>();
  private readonly inFlight = new Set<number>();
  private timer: Timer | null = null;
  private hasWarned = false;

  constructor(private readonly options: ClockMonitorOptions) {}

  /** Call it once the metadata is loaded, and before anything can expire. */
  start(): void {
    this.timer = aboutEvery(this.options.clock, CHECK_INTERVAL_MS, () => this.check());
    this.check();
  }

  stop(): void {
    this.timer?.cancel();
  }

  private check(): void {
    const { nodeId, clock } = this.options;
    const image = this.options.image();
    // A stopped broker's last sample still counts, unless enough brokers are running.
    const peers = [...image.brokers.keys()].filter((id) => id !== nodeId)
      .sort((a, b) => Number(isActive(image, b)) - Number(isActive(image, a))).slice(0, PEERS_MAX);
    for (const id of this.samples.keys()) if (!peers.includes(id)) this.samples.delete(id);
    for (const id of peers) {
      const ageMs = clock.monotonic() - (this.samples.get(id)?.receivedMs ?? -Infinity);
      if (ageMs >= POLL_INTERVAL_MS && isActive(image, id)) void this.poll(id);
    }
    this.publish(peers.length > 0);
    this.report();
  }

  private async poll(broker: number): Promise<void> {
    if (this.inFlight.has(broker)) return;
    this.inFlight.add(broker);
    const { brokers, clock, logger } = this.options;
    const sentMs = clock.monotonic();
    try {
      const timeMs = timeIn(await brokers.request(broker, ApiVersions, TIME_QUERY));
      const receivedMs = clock.monotonic();
      if (receivedMs - sentMs > ROUND_TRIP_MS_MAX) return;
      this.samples.set(broker, {
        receivedMs,
        offsetMs: timeMs === null ? null : timeMs - receivedMs,
      });
      this.publish(true);
    } catch (error) {
      logger.debug("failed to request the time of a broker", { broker, error: String(error) });
    } finally {
      this.inFlight.delete(broker);
    }
  }

  private publish(hasPeers: boolean): void {
    const { clock } = this.options;
    clock.isAwaitingPeers = hasPeers && this.samples.size === 0;
    clock.setPeerOffsets(
      this.samples.values().map(({ offsetMs }) => offsetMs).filter((ms) => ms !== null),
    );
  }

  private report(): void {
    const { clock: { problem }, logger } = this.options;
    if ((problem !== null) === this.hasWarned) return;
    this.hasWarned = problem !== null;
    if (problem === null) return logger.info("time-based deletion follows the system clock again");
    logger.warn(
      problem.kind === "stepped"
        ? "the system clock has stepped; time-based deletion ignores the step for an hour, so correct the clock if it is wrong, or restart the brokers to accept it sooner"
        : "the system clock differs from the other brokers; time-based deletion uses the earlier time until you correct the clock",
      { aheadMs: problem.aheadMs },
    );
  }
}
