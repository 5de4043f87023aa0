/** Faults that leave a node running, but make it slow. */
import type { Direction } from "../core/link_quality.ts";
import { CLIENT_PORT, type Machine } from "../core/machine.ts";
import { FIREWALL_ACTIONS, type FirewallAction, type Network } from "../core/network.ts";

export const SLOWNESS_KINDS = [
  "slowInbound",
  "packetLoss",
  "hungFsync",
  "blockedPort",
  "slowOutbound",
  "slowFsync",
  "slowLink",
] as const;

export type SlownessKind = typeof SLOWNESS_KINDS[number];

/** A limited link carries this share of its load. */
const BANDWIDTH_PERCENT_MIN = 30;
const BANDWIDTH_PERCENT_MAX = 80;

const LOSS_PERCENTS = [10, 20, 20, 30];

/** The range includes both sides of the threshold for a slow broker. */
const FSYNC_MS_MIN = 300;
const FSYNC_MS_MAX = 4000;

/** The bytes per second that a node receives and sends without a fault. */
export interface Traffic {
  readonly inbound: number;
  readonly outbound: number;
}

/** One fault of one node, which can start and end repeatedly with the same severity. */
export interface NodeFault {
  readonly kind: SlownessKind | "pause" | "kill";
  readonly machine: Machine;
  readonly isDiskFault: boolean;
  /** Applies the fault until `until` resolves. */
  inject(until: Promise<void>): Promise<void>;
}

export class SlowNodeFault implements NodeFault {
  private readonly bandwidthPercent: number;
  private readonly lossPercent: number;
  private readonly fsyncMs: number;
  private readonly firewallAction: FirewallAction;

  constructor(
    private readonly network: Network,
    readonly kind: SlownessKind,
    readonly machine: Machine,
    private readonly peers: readonly Machine[],
    private readonly traffic: Traffic,
  ) {
    const { sim } = network;
    this.bandwidthPercent = sim.between(BANDWIDTH_PERCENT_MIN, BANDWIDTH_PERCENT_MAX);
    this.lossPercent = sim.pick(LOSS_PERCENTS);
    this.fsyncMs = sim.between(FSYNC_MS_MIN, FSYNC_MS_MAX);
    this.firewallAction = sim.pick(FIREWALL_ACTIONS);
  }

  get isDiskFault(): boolean {
    return this.kind === "hungFsync" || this.kind === "slowFsync";
  }

  /** The end of a network fault heals the whole network. */
  async inject(until: Promise<void>): Promise<void> {
    const { network, network: { sim }, kind, machine } = this;
    sim.log(`${kind} starts on node ${machine.id}`);
    if (kind === "hungFsync") await delayFsyncs(machine, () => until, until);
    else if (kind === "slowFsync") await delayFsyncs(machine, () => sim.sleep(this.fsyncMs), until);
    else {
      this.impairNetwork();
      await until;
      network.heal();
    }
    sim.log(`${kind} ends on node ${machine.id}`);
  }

  private impairNetwork(): void {
    const { network, kind, machine: { address } } = this;
    if (kind === "slowInbound" || kind === "slowLink") this.limitBandwidth("inbound");
    if (kind === "slowOutbound" || kind === "slowLink") this.limitBandwidth("outbound");
    for (const peer of this.peers) {
      if (kind === "blockedPort") {
        network.closePort(peer.address, address, CLIENT_PORT, this.firewallAction);
      } else if (kind === "packetLoss") {
        network.quality.losePackets(peer.address, address, this.lossPercent);
        network.quality.losePackets(address, peer.address, this.lossPercent);
      }
    }
  }

  private limitBandwidth(direction: Direction): void {
    const bytesPerSecond = Math.ceil(this.traffic[direction] * this.bandwidthPercent / 100);
    this.network.quality.limitBandwidth(this.machine.address, direction, bytesPerSecond);
  }
}

/** Makes each background fsync of the running process wait for `delay`, until `until` resolves. */
export async function delayFsyncs(
  { disk }: Machine,
  delay: () => Promise<void>,
  until: Promise<void>,
): Promise<void> {
  disk.syncDelay = delay;
  await until;
  disk.syncDelay = () => disk.diskDelay;
}
