/** Sets up a node's TLS, authentication, authorization and auditing from its configuration. */
import type { Controller } from "../cluster/controller/controller.ts";
import { sweepTokens, tokenSecret } from "../cluster/controller/delegation_tokens.ts";
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import type { MetadataLoader } from "../cluster/metadata/metadata_loader.ts";
import { AUTHORIZER } from "../config/broker/authorizer.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ListenerConfig } from "../config/listener_config.ts";
import { ConfigError } from "../config/parse.ts";
import { superUsers } from "../config/security/super_users.ts";
import { hasSasl, hasTls } from "../config/security/protocols.ts";
import { every, type Timer } from "../lib/async/clock.ts";
import { LazyModule } from "../lib/os/lazy_module.ts";
import type { Socket } from "../lib/net/sockets.ts";
import type { MetadataRecord } from "../protocol/metadata_records/mod.ts";
import type { Authorizer } from "../security/authorizer.ts";
import { DirectAuthenticator } from "../security/direct_authenticator.ts";
import { initialUserRecords, parseInitialUsers } from "../security/initial_users.ts";
import { ReloadFailures } from "../security/reload_failures.ts";
import { HashQueue } from "../security/sasl/hash_queue.ts";
import type { MechanismSources } from "../security/sasl/mechanisms.ts";
import { ActiveValidators } from "../security/sasl/oauth/active_validators.ts";
import { JwksRegistry } from "../security/sasl/oauth/jwks_registry.ts";
import { GRPC_LISTENER, HTTP_LISTENER, httpsListeners } from "../broker/network/https_listeners.ts";
import { ListenerMechanisms } from "../broker/authentication/listener_mechanisms.ts";
import { guardsModule } from "../broker/dispatch/api_table.ts";
import type { NodeTls } from "../broker/authentication/node_tls.ts";
import type { RejectRequest } from "../broker/authentication/authentication_gate.ts";
import { AuthenticationLog } from "../broker/authentication/authentication_log.ts";
import { NodeUsers } from "../broker/authentication/node_users.ts";
import type { PasswordVerifier } from "../broker/authentication/peer_probes.ts";
import { RevokedConnections } from "../broker/authentication/revoked_connections.ts";
import { MetadataScramUsers } from "../broker/authentication/scram_users.ts";
import {
  isMultiNode,
  PeerSecurity,
  securePeersModule,
} from "../broker/authentication/peer_security.ts";
import type { Client } from "../broker/network/client.ts";
import type { RequestProcessor, Transport } from "../broker/network/connection.ts";
import {
  interBrokerListener,
  type ListenerSpec,
  peerListeners,
} from "../broker/network/listeners.ts";
import { ClusterPeers } from "../broker/authentication/cluster_peers.ts";
import { AuditLog } from "../broker/audit/audit_log.ts";
import { DenialLog } from "../broker/authorization/denial_log.ts";
import type { Services } from "../broker/dispatch/services.ts";
import type { Environment } from "./environment.ts";
import type { AuditTopic } from "./audit/audit_topic.ts";

export const tlsModule = new LazyModule(() => import("../broker/authentication/node_tls.ts"));
export const authorizerModule = new LazyModule(() => import("../security/authorizer.ts"));
export const auditTopicModule = new LazyModule(() => import("./audit/audit_topic.ts"));
/** A node with a SASL listener loads every module before it starts. */
export const gateModule = new LazyModule(() =>
  import("../broker/authentication/authentication_gate.ts")
);

/** How often key and certificate files are checked for changes. */
const RELOAD_INTERVAL_MS = 60_000;

/** Throws `ConfigError` for an unsupported authorizer. */
function createAuthorizer(config: BrokerConfig): Authorizer | null {
  const key = "authorizer.class.name";
  const name = config.string(key);
  if (name === "") return null;
  if (name !== AUTHORIZER) {
    throw new ConfigError(key, `${key}: ${name} is not supported; use ${AUTHORIZER}`);
  }
  const allowIfNoAcl = config.boolean("allow.everyone.if.no.acl.found");
  const { Authorizer } = authorizerModule.get();
  return new Authorizer({ superUsers: new Set(superUsers(config)), allowIfNoAcl });
}

/** Created from the configuration alone, before any directory or listener is opened. */
export class NodeSecurity {
  /** The source of SCRAM users. Set once the metadata loader exists. */
  private image: (() => MetadataImage) | null = null;
  /** Responds to a request with an error. Set once the request handlers exist. */
  reject: RejectRequest | null = null;
  /** The authorization and audit services for request handlers. */
  readonly authorization: Pick<
    Services,
    "authorizer" | "denialLog" | "audit" | "hasUser" | "announceTls" | "reloadFailures"
  >;
  /** Null if `takhin.audit.topic` is not set. */
  readonly auditTopic: AuditTopic | null;
  readonly authenticationLog: AuthenticationLog;
  readonly reloadFailures = new ReloadFailures();
  private readonly sources: MechanismSources;
  private readonly users: MetadataScramUsers;
  private readonly nodeUsers: NodeUsers;
  private readonly mechanisms: ListenerMechanisms;
  private readonly revoked: RevokedConnections;
  /** Null unless the node uses TLS. */
  tls: NodeTls | null = null;
  private readonly tlsOf = (name: string) => this.tls?.inUse.get(name.toUpperCase())?.client;
  private readonly timers: Timer[] = [];
  private passwords: PasswordVerifier | null = null;
  /** Verifies the passwords and tokens of HTTP clients. */
  readonly httpCredentials: DirectAuthenticator;

  /** TLS and SASL for connections to other nodes. */
  readonly peers: PeerSecurity;
  readonly peerIdentity: ClusterPeers;

  private constructor(
    private readonly config: BrokerConfig,
    specs: readonly ListenerSpec[],
    private readonly environment: Environment,
  ) {
    const { clock, random, files, logger } = environment;
    const image = () => this.image!();
    const hashes = new HashQueue(clock);
    const users = this.users = new MetadataScramUsers({ image, config, hashes, clock, random });
    const jwks = new JwksRegistry(clock, logger);
    this.sources = { clock, random, files, users, jwks, validators: new ActiveValidators(clock) };
    const nodeUsers = this.nodeUsers = new NodeUsers(config, files, image);
    this.mechanisms = new ListenerMechanisms(
      config,
      specs,
      this.sources,
      nodeUsers,
      this.reloadFailures,
    );
    const hasUsers = () => image().scramCredentials.size > 0;
    this.httpCredentials = new DirectAuthenticator({
      users,
      hasUsers,
      listeners: this.mechanisms,
      hashes,
    });
    const topic = config.string("takhin.audit.topic");
    const onFinish = () => this.authorization.audit.output.flush();
    this.auditTopic = topic === ""
      ? null
      : new (auditTopicModule.get().AuditTopic)({ topic, clock, logger, onFinish });
    const audit = new AuditLog(config, { files, clock, logger, topic: this.auditTopic });
    this.authenticationLog = new AuthenticationLog(audit.output);
    const denialLog = new DenialLog(audit.output, clock);
    const hasUser = (name: string) => this.httpCredentials.hasUser(name);
    const announceTls = (listener: string, client: Client) =>
      client.role === "controller" || client.listener === interBrokerListener(config)
        ? this.tls?.announcement(listener) ?? "unused"
        : null;
    const authorizer = createAuthorizer(config);
    const { reloadFailures } = this;
    this.authorization = { authorizer, denialLog, audit, hasUser, announceTls, reloadFailures };
    this.peers = new PeerSecurity(config, environment, this.reloadFailures, this.tlsOf, nodeUsers);
    this.peerIdentity = new ClusterPeers(config, authorizer, image);
    this.revoked = new RevokedConnections({
      config,
      authorizer,
      nodeUsers,
      image,
      clock,
      logger,
    });
  }

  /** Throws `ConfigError` if the security configuration is invalid. */
  static async open(
    config: BrokerConfig,
    specs: readonly ListenerSpec[],
    environment: Environment,
  ): Promise<NodeSecurity> {
    if (config.string("takhin.audit.topic") !== "") await auditTopicModule.load();
    if (config.string("authorizer.class.name") !== "") await authorizerModule.load();
    const security = new NodeSecurity(config, specs, environment);
    if (security.authorization.authorizer !== null) await guardsModule.load();
    // A node with one role also connects to a listener that it does not have.
    const peers = config.list("process.roles").length > 1
      ? []
      : Object.values(peerListeners(config));
    const usesTls = [...specs, ...peers]
      .some((each) => each !== null && hasTls(each.securityProtocol));
    const { authorization: { authorizer }, reloadFailures: failures, nodeUsers, tlsOf } = security;
    const options = { ...environment, config, failures, image: () => security.image?.() };
    if ([...specs, ...peers].some((each) => each !== null && hasSasl(each.securityProtocol))) {
      const { PasswordVerifier } = await securePeersModule.load();
      const onAdopted = () => void security.reconfigure();
      const isTlsSwitching = () => security.tls?.isSwitching ?? false;
      security.passwords = new PasswordVerifier(nodeUsers, {
        ...options,
        tlsOf,
        isTlsSwitching,
        onAdopted,
      });
    }
    if (usesTls || httpsListeners(config).length > 0) {
      const { NodeTls } = await tlsModule.load();
      const retry = () => void security.reconfigure();
      security.tls = new NodeTls({ ...options, authorizer, retry });
      await security.tls.open(specs, security.authenticationLog);
    }
    await security.mechanisms.prepare(environment.logger);
    if (isMultiNode(config)) await security.peers.check();
    return security;
  }

  /**
   * Subscribes to the metadata, so that changes to users, ACLs and dynamic configs take effect
   * immediately.
   */
  follow(loader: MetadataLoader): void {
    this.image = () => loader.image;
    loader.onImage((image) => this.users.onImage(image));
    this.config.onChange(() => void this.reconfigure());
    const { authorizer } = this.authorization;
    if (authorizer === null) return;
    loader.onImage((image, { acls }) => authorizer.acls.update(image.acls, acls));
  }

  /** Returns the records that create the initial users of a new cluster. */
  initialRecords(): MetadataRecord[] {
    const users = parseInitialUsers(this.config.string("initial.users"));
    return initialUserRecords(users, this.environment.random);
  }

  /** Starts polling key and certificate files, and removing expired delegation tokens. */
  start(controller: Controller): void {
    const { clock } = this.environment;
    this.timers.push(every(clock, RELOAD_INTERVAL_MS, () => void this.reconfigure()));
    if (tokenSecret(this.config) === null) return;
    const sweepMs = this.config.number("delegation.token.expiry.check.interval.ms");
    this.timers.push(every(clock, sweepMs, () => this.sweepTokens(controller)));
  }

  /** Applies changed dynamic configs and files. Invalid changes are ignored. */
  async reconfigure(): Promise<void> {
    this.nodeUsers.reconfigure();
    this.mechanisms.reconfigure(this.environment.logger);
    await this.tls?.reload();
    await this.peers.invalidate();
    await this.passwords?.verify();
  }

  private sweepTokens(controller: Controller): void {
    if (!controller.isActive) return;
    const { clock, logger } = this.environment;
    controller.submit((context) => sweepTokens(clock.now(), context)).catch((error) => {
      logger.info("failed to remove expired delegation tokens", { error: String(error) });
    });
  }

  stop(): void {
    this.passwords?.close();
    this.tls?.close();
    for (const timer of this.timers.splice(0)) timer.cancel();
    this.revoked.close();
    this.authorization.audit.close();
  }

  /** Returns the TLS transport for a connection, or null for a plaintext listener. */
  transportOf(socket: Socket, client: Client): Transport | null {
    const tls = this.tls?.listeners.get(client.listener);
    if (tls === undefined) return null;
    if (this.mechanisms.of(client.listener) === undefined) this.revoked.watchCertificate(client);
    return tls.transportOf(socket, client);
  }

  /** Wraps a connection to an `https:` address in TLS. */
  readonly encryptHttp = (socket: Socket, client: Client): Transport =>
    this.tls!.listeners.get(HTTP_LISTENER)!.transportOf(socket, client);

  /** Wraps a gRPC connection in TLS. */
  readonly encryptGrpc = (socket: Socket, client: Client): Transport =>
    this.tls!.listeners.get(GRPC_LISTENER)!.transportOf(socket, client);

  /**
   * Returns a processor that requires SASL authentication first, or null if the listener does not
   * use SASL.
   */
  gateOf(client: Client, process: RequestProcessor): RequestProcessor | null {
    const mechanisms = this.mechanisms.of(client.listener);
    if (mechanisms === undefined) return null;
    const { config, authenticationLog, environment: { clock } } = this;
    const { AuthenticationGate } = gateModule.get();
    const gate = new AuthenticationGate({
      mechanisms,
      requestBytesMax: ListenerConfig.of(config, client.listener).number(
        "sasl.server.max.receive.size",
      ),
      process,
      reject: this.reject!,
      failureDelayMs: () => config.number("connection.failed.authentication.delay.ms"),
      clock,
      log: authenticationLog,
      onSession: (session) => this.revoked.watch(client, session),
    }, client);
    return gate.process;
  }
}
