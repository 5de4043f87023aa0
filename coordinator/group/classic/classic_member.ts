/** A member of a classic group: its JoinGroup settings and its assignment. */
import { bytesEqual } from "../../../lib/bytes.ts";

/**
 * A protocol that a member supports (an assignor, for consumers) and the member's metadata for it.
 */
export interface MemberProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

/** The settings that a member can change each time it joins. */
export interface MemberSettings {
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** In the member's order of preference. */
  readonly protocols: readonly MemberProtocol[];
}

export interface MemberDescription extends MemberSettings {
  readonly memberId: string;
  /** `group.instance.id` of a static member (KIP-345). */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly assignment?: Uint8Array;
}

export const NO_ASSIGNMENT = new Uint8Array(0);

export class ClassicMember {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  settings: MemberSettings;
  /** Empty until the member is assigned something. */
  assignment: Uint8Array;
  /** Whether the member is in its first rebalance, during which it sends no heartbeats. */
  isNew = false;

  constructor(description: MemberDescription) {
    const { rebalanceTimeoutMs, sessionTimeoutMs, protocols } = description;
    this.memberId = description.memberId;
    this.instanceId = description.instanceId;
    this.clientId = description.clientId;
    this.clientHost = description.clientHost;
    this.settings = { rebalanceTimeoutMs, sessionTimeoutMs, protocols };
    this.assignment = description.assignment ?? NO_ASSIGNMENT;
  }

  get isStatic(): boolean {
    return this.instanceId !== null;
  }

  get rebalanceTimeoutMs(): number {
    return this.settings.rebalanceTimeoutMs;
  }

  get sessionTimeoutMs(): number {
    return this.settings.sessionTimeoutMs;
  }

  get protocols(): readonly MemberProtocol[] {
    return this.settings.protocols;
  }

  /** Returns a copy with a different member ID. */
  withId(memberId: string): ClassicMember {
    const { instanceId, clientId, clientHost, settings, assignment } = this;
    return new ClassicMember({
      memberId,
      instanceId,
      clientId,
      clientHost,
      ...settings,
      assignment,
    });
  }

  /** Returns the member's metadata for a protocol. Throws if the member does not support it. */
  metadataOf(protocolName: string | null): Uint8Array {
    const protocol = this.protocols.find(({ name }) => name === protocolName);
    if (protocol !== undefined) return protocol.metadata;
    throw new Error(`Member ${this.memberId} does not support protocol ${protocolName}`);
  }

  /** Whether the member already has exactly these protocols and metadata, in the same order. */
  hasSameProtocols(protocols: readonly MemberProtocol[]): boolean {
    return protocols.length === this.protocols.length &&
      protocols.every(({ name, metadata }, i) =>
        name === this.protocols[i].name && bytesEqual(metadata, this.protocols[i].metadata)
      );
  }
}
