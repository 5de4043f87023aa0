/** Who may connect to a node: what its listeners ask of clients, from the configuration. */
import type { Controller } from "../cluster/controller/controller.ts";
import { sweepTokens } from "../cluster/controller/delegation_tokens.ts";
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import type { MetadataLoader } from "../cluster/metadata/metadata_loader.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { ListenerConfig } from "../config/listener_config.ts";
import { ConfigError } from "../config/parse.ts";
import { superUsers } from "../config/super_users.ts";
import { every, type Timer } from "../lib/async/clock.ts";
import type { Socket } from "../lib/net/sockets.ts";
import type { MetadataRecord } from "../protocol/metadata_records/mod.ts";
import { Authorizer } from "../security/authorizer.ts";
import { DirectLogins } from "../security/direct_logins.ts";
import { initialUserRecords, parseInitialUsers } from "../security/initial_users.ts";
import { HashQueue } from "../security/sasl/hash_queue.ts";
import type { LoginSources } from "../security/sasl/mechanisms.ts";
import { ActiveValidators } from "../security/sasl/oauth/active_validators.ts";
import { JwksRegistry } from "../security/sasl/oauth/jwks_registry.ts";
import { GRPC_LISTENER, HTTP_LISTENER, httpsListeners } from "../broker/network/https_listeners.ts";
import { ListenerMechanisms } from "../broker/authentication/listener_mechanisms.ts";
import { ListenerTls } from "../broker/authentication/listener_tls.ts";
import { LoginGate, type RefuseRequest } from "../broker/authentication/authentication_gate.ts";
import { LoginLog } from "../broker/authentication/authentication_log.ts";
import { NodeUsers } from "../broker/authentication/node_users.ts";
import { RevokedConnections } from "../broker/authentication/revoked_connections.ts";
import { MetadataScramUsers } from "../broker/authentication/scram_users.ts";
import { isOfSeveral, PeerSecurity } from "../broker/authentication/peer_security.ts";
import type { Client } from "../broker/network/client.ts";
import type { RequestProcessor, Transport } from "../broker/network/connection.ts";
import { hasTls, type ListenerSpec } from "../broker/network/listeners.ts";
import { AuditLog } from "../broker/audit/audit_log.ts";
import { AccessLog } from "../broker/authorization/denial_log.ts";
import type { Services } from "../broker/dispatch/services.ts";
import type { Environment } from "./environment.ts";
import { AuditTopic } from "./audit/audit_topic.ts";

/** How often files with keys and certificates are looked at, in milliseconds. */
const RENEWAL_MS = 60_000;

/** Kafka's own authorizer, by which ours is named as well. */
const AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/** Throws `ConfigError` for one that is not built in. */
function makeAuthorizer(config: BrokerConfig): Authorizer | null {
  const key = "authorizer.class.name";
  const name = config.string(key);
  if (name === "") return null;
  if (name !== AUTHORIZER) {
    throw new ConfigError(key, `${key}: ${name} is not built in; there is ${AUTHORIZER}`);
  }
  const allowIfNoAcl = config.boolean("allow.everyone.if.no.acl.found");
  return new Authorizer({ superUsers: new Set(superUsers(config)), allowIfNoAcl });
}

/** What the configuration comes to before anything is opened. */
export class NodeSecurity {
  /** Where users are looked up; set once there is an image. */
  private image: (() => MetadataImage) | null = null;
  /** Answers a request with an error; set once there are handlers. */
  refuse: RefuseRequest | null = null;
  /** What handlers know of rights. */
  readonly rights: Pick<Services, "authorizer" | "accessLog" | "audit">;
  /** Null if `takhin.audit.topic` is not set. */
  readonly auditTopic: AuditTopic | null;
  readonly logins: LoginLog;
  private readonly sources: LoginSources;
  private readonly users: MetadataScramUsers;
  private readonly nodeUsers: NodeUsers;
  private readonly mechanisms: ListenerMechanisms;
  private readonly revoked: RevokedConnections;
  /** By listener, those that encrypt. */
  private readonly tls = new Map<string, ListenerTls>();
  private readonly timers: Timer[] = [];
  /** For whoever comes by HTTP. */
  readonly directLogins: DirectLogins;

  /** How other nodes are reached. */
  readonly peers: PeerSecurity;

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
    this.mechanisms = new ListenerMechanisms(config, specs, this.sources, nodeUsers);
    const hasUsers = () => image().scramCredentials.size > 0;
    this.directLogins = new DirectLogins({ users, hasUsers, listeners: this.mechanisms, hashes });
    const topic = config.string("takhin.audit.topic");
    const onFinish = () => this.rights.audit.output.flush();
    this.auditTopic = topic === "" ? null : new AuditTopic({ topic, clock, logger, onFinish });
    const audit = new AuditLog(config, { files, clock, logger, topic: this.auditTopic });
    this.logins = new LoginLog(audit.output);
    const accessLog = new AccessLog(audit.output, clock);
    this.rights = { authorizer: makeAuthorizer(config), accessLog, audit };
    this.peers = new PeerSecurity(config, environment);
    const { authorizer } = this.rights;
    this.revoked = new RevokedConnections({
      config,
      authorizer,
      nodeUsers,
      image,
      clock,
      logger,
    });
  }

  /** Throws `ConfigError` for what cannot work. */
  static async open(
    config: BrokerConfig,
    specs: readonly ListenerSpec[],
    environment: Environment,
  ): Promise<NodeSecurity> {
    const security = new NodeSecurity(config, specs, environment);
    for (const spec of specs) {
      if (!hasTls(spec.securityProtocol)) continue;
      const own = ListenerConfig.of(config, spec.name);
      security.tls.set(spec.name, await ListenerTls.open(spec, own, environment, security.logins));
    }
    for (const { spec, protocols } of httpsListeners(config)) {
      const own = ListenerConfig.of(config, HTTP_LISTENER);
      const tls = await ListenerTls.open(spec, own, environment, security.logins, protocols);
      security.tls.set(spec.name, tls);
    }
    await security.mechanisms.prepare(environment.logger);
    if (isOfSeveral(config)) await security.peers.check();
    return security;
  }

  /** Follows the metadata: users, rights and altered keys count as soon as they are there. */
  follow(loader: MetadataLoader): void {
    this.image = () => loader.image;
    loader.onImage((image) => this.users.onImage(image));
    this.config.onChange(() => this.reconfigure());
    const { authorizer } = this.rights;
    if (authorizer === null) return;
    loader.onImage((image, { acls }) => authorizer.acls.update(image.acls, acls));
  }

  /** The users that a new cluster begins with. */
  initialRecords(): MetadataRecord[] {
    const users = parseInitialUsers(this.config.string("initial.users"));
    return initialUserRecords(users, this.environment.random);
  }

  /** Follows files with keys and certificates from now on, and removes tokens that expire. */
  start(controller: Controller): void {
    const { clock } = this.environment;
    if (this.tls.size > 0) {
      void this.renewKeys();
      this.timers.push(every(clock, RENEWAL_MS, () => void this.renewKeys()));
    }
    if (this.config.text("delegation.token.secret.key") === null) return;
    const sweepMs = this.config.number("delegation.token.expiry.check.interval.ms");
    this.timers.push(every(clock, sweepMs, () => this.sweepTokens(controller)));
  }

  /** Follows keys that were altered at run time, and files that were. What cannot work changes nothing. */
  reconfigure(): void {
    this.nodeUsers.reconfigure();
    this.mechanisms.reconfigure(this.environment.logger);
    void this.renewKeys();
  }

  private sweepTokens(controller: Controller): void {
    if (!controller.isActive) return;
    const { clock, logger } = this.environment;
    controller.decide((context) => sweepTokens(clock.now(), context)).catch((error) => {
      logger.info("expired delegation tokens are still there", { error: String(error) });
    });
  }

  /** Takes over keys and certificates whose files have changed. */
  async renewKeys(): Promise<void> {
    this.peers.renew();
    for (const tls of this.tls.values()) await tls.renew(this.environment);
  }

  /** When the certificates of listeners end, in milliseconds since 1970. */
  certificateEnds(): [listener: string, endMs: number][] {
    return Array.from(this.tls, ([listener, tls]) => [listener, tls.endMs]);
  }

  stop(): void {
    for (const timer of this.timers.splice(0)) timer.cancel();
    this.revoked.close();
    this.rights.audit.close();
  }

  /** What encrypts a connection; null where nothing does. */
  transportOf(socket: Socket, client: Client): Transport | null {
    const tls = this.tls.get(client.listener);
    if (tls === undefined) return null;
    if (this.mechanisms.of(client.listener) === undefined) this.revoked.watchCertificate(client);
    return tls.transportOf(socket, client);
  }

  /** Encrypts what comes to an address for `https:`. */
  readonly encryptHttp = (socket: Socket, client: Client): Transport =>
    this.tls.get(HTTP_LISTENER)!.transportOf(socket, client);

  /** The same for gRPC. */
  readonly encryptGrpc = (socket: Socket, client: Client): Transport =>
    this.tls.get(GRPC_LISTENER)!.transportOf(socket, client);

  /** What stands before the requests of a client that has to log in; null for others. */
  gateOf(client: Client, process: RequestProcessor): RequestProcessor | null {
    const mechanisms = this.mechanisms.of(client.listener);
    if (mechanisms === undefined) return null;
    const { config, logins, environment: { clock } } = this;
    const gate = new LoginGate({
      mechanisms,
      requestBytesMax: ListenerConfig.of(config, client.listener).number(
        "sasl.server.max.receive.size",
      ),
      process,
      refuse: this.refuse!,
      failureDelayMs: () => config.number("connection.failed.authentication.delay.ms"),
      clock,
      log: logins,
      onSession: (session) => this.revoked.watch(client, session),
    }, client);
    return gate.process;
  }
}
