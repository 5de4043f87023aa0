/** The connection of an HTTP or gRPC caller: each request needs a valid credential and a sufficient role. */
import type { PeerConnection } from "../../peers/peer_connections.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { type Caller, revocationError } from "../../services/host/caller.ts";
import { requireRole } from "./roles.ts";

const LEAVE_EPOCH = -1;

/** A revoked consumer may still leave its group, so that its partitions are reassigned immediately. */
function leavesGroup({ key }: Api, body: object): boolean {
  if (key === LeaveGroup.key) return true;
  return key === ConsumerGroupHeartbeat.key && "memberEpoch" in body &&
    body.memberEpoch === LEAVE_EPOCH;
}

export class RoleConnection implements PeerConnection {
  constructor(
    private readonly connection: PeerConnection,
    private readonly caller: Caller,
    private readonly onDenied: (api: string) => void,
  ) {}

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    if (!leavesGroup(api, body)) this.requireValidCredential();
    try {
      requireRole(this.caller.role, api, body);
    } catch (error) {
      this.onDenied(api.name);
      throw error;
    }
    const response = await this.connection.request(api, version, body);
    // A fetch that waited may contain records that were produced after the revocation.
    if (api.key === Fetch.key) this.requireValidCredential();
    return response;
  }

  private requireValidCredential(): void {
    const error = revocationError(this.caller);
    if (error !== null) throw error;
  }

  close(): void {
    this.connection.close();
  }
}
