/**
 * Checks the Kafka requests of an HTTP or gRPC caller: each needs a valid credential and a sufficient
 * role, and must not bypass field masking.
 */
import type { PeerConnection } from "../../peers/peer_connections.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { revocationError } from "../../services/host/caller.ts";
import { ReadDeniedError } from "../../services/host/read_denied.ts";
import { HttpAudit } from "../audit/http_audit.ts";
import { type ConnectorAccess, deniedConnectAccess, TopicNames } from "./connect_guard.ts";
import { explainDecryptionFailures } from "./decryption_failures.ts";
import { FetchGuard, type FetchGuardOptions } from "./fetch_guard.ts";
import { requireRole } from "./roles.ts";

const LEAVE_EPOCH = -1;

/** A revoked consumer may still leave its group, so that its partitions are reassigned immediately. */
function leavesGroup({ key }: Api, body: object): boolean {
  if (key === LeaveGroup.key) return true;
  return (key === ConsumerGroupHeartbeat.key || key === ShareGroupHeartbeat.key) &&
    "memberEpoch" in body &&
    body.memberEpoch === LEAVE_EPOCH;
}

export interface CallerGuardOptions extends FetchGuardOptions {
  /** Set for the worker process of a connector. */
  readonly connector?: ConnectorAccess;
}

export class CallerGuard {
  private readonly fetchGuard: FetchGuard;
  private readonly topicNames: TopicNames;

  constructor(private readonly options: CallerGuardOptions) {
    this.fetchGuard = new FetchGuard(options);
    this.topicNames = new TopicNames(options.services);
  }

  /** Throws `KafkaError` if the request must not be sent. */
  checkRequest(api: Api, body: object): void {
    const { services, caller } = this.options;
    if (!leavesGroup(api, body)) this.requireValidCredential();
    try {
      requireRole(caller.role, api, body);
    } catch (error) {
      new HttpAudit(services, caller).roleDenied(api.name);
      throw error;
    }
    this.fetchGuard.check(api, body);
    this.protectConnectTopics(api, body);
  }

  private protectConnectTopics(api: Api, body: object): void {
    const { services, caller, connector } = this.options;
    const denied = deniedConnectAccess(api, body, this.topicNames, connector);
    if (denied === null) return;
    const { operation, topic } = denied;
    new HttpAudit(services, caller)
      .denied(api.name, { operation, resource: `Topic:${topic}`, rule: "ReservedForConnect" });
    throw new ReadDeniedError(`Topic ${topic} is internal to Kafka Connect. Use its REST API.`);
  }

  /** Whether responses of this API need `checkResponse`. */
  checksResponse({ key }: Api): boolean {
    return key === Fetch.key || key === ShareFetch.key || key === ListOffsets.key;
  }

  /** Returns the response, or a copy without the partitions that cannot be decrypted. Throws `KafkaError`. */
  checkResponse<R>({ key }: Api, response: R): R {
    const { services, caller } = this.options;
    const explained = explainDecryptionFailures(services, caller, key, response);
    // A fetch that waited may contain records that were produced after the revocation.
    if (key === Fetch.key || key === ShareFetch.key) this.requireValidCredential();
    if (key === ShareFetch.key) this.fetchGuard.checkShareResponse(response as object);
    return explained;
  }

  private requireValidCredential(): void {
    const error = revocationError(this.options.caller);
    if (error !== null) throw error;
  }
}

/** A caller's connection for a client on the node's thread. */
export class GuardedConnection implements PeerConnection {
  constructor(private readonly connection: PeerConnection, private readonly guard: CallerGuard) {}

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    this.guard.checkRequest(api, body);
    return this.guard.checkResponse(api, await this.connection.request(api, version, body));
  }

  close(): void {
    this.connection.close();
  }
}
