/**
 * A node's HTTP addresses: the main one, and optional dedicated ones for metrics, health checks and
 * services.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { addressOf } from "../../config/parse.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import type { Random } from "../../lib/random.ts";
import type { NodeView } from "../monitoring/node_view.ts";
import { TrafficHistory } from "../monitoring/traffic_history.ts";
import { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { listenerSpecs } from "../../broker/network/listeners.ts";
import { ListenError } from "../../broker/network/server.ts";
import type { HttpService, ServiceAddressKey } from "../../services/host.ts";
import type { NodeServiceHost } from "../service_host.ts";
import type { ServiceRunner } from "../service_process/service_runner.ts";
import { ReportCollector } from "../host/report_collector.ts";
import { HttpAuthenticator } from "./authentication/authenticator.ts";
import { listenerLogins } from "./authentication/listener_logins.ts";
import type { Http2Server } from "./http2_server.ts";
import { type HttpPolicy, httpPolicy } from "./http_policy.ts";
import { type HttpRoutes, HttpServer } from "./http_server.ts";
import { ServiceRouter } from "./service_router.ts";
import { isLoopback } from "./request_origin.ts";
import { clientRoutes, healthRoutes, metricsRoutes } from "../monitoring/routes.ts";
import { sessionRoutes } from "./authentication/session_routes.ts";
import { StoredApiKeys } from "./authentication/stored_api_keys.ts";
import { withMonitoringAccess } from "./authentication/monitoring_access.ts";

/** A node with a gRPC address loads this before it starts. */
export const http2Module = new LazyModule(() => import("./http2_server.ts"));

type AddressKey =
  | "takhin.http.address"
  | "takhin.metrics.address"
  | "takhin.health.address"
  | ServiceAddressKey;

export interface NodeHttpOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  /** Used if the config specifies no address and it can be bound. Null means no default. */
  readonly defaultAddress: string | null;
  /** The number of HTTP connections that the file descriptor budget allows. */
  readonly connectionsMax: number;
  /** The hostnames of the advertised listeners. */
  readonly advertisedNames: () => readonly string[];
  /** Called only if at least one address is enabled. */
  readonly view: () => NodeView;
  readonly serviceHost: NodeServiceHost;
  readonly serviceRunner: ServiceRunner;
  /** HTTP services in addition to metrics and health checks. */
  readonly mounts: readonly HttpService[];
}

/** Adds `ports` to the port of an address. Port 0 stays 0. */
function withPortOffset(address: string, ports: number): string {
  const { host, port } = addressOf(address);
  return hostPort(host, port === 0 ? 0 : port + ports);
}

export class NodeHttp {
  private readonly servers: HttpServer[] = [];
  readonly http2Servers: Http2Server[] = [];
  private readonly policy: HttpPolicy;
  private router: ServiceRouter | null = null;
  private nodeView: NodeView | null = null;
  private traffic: TrafficHistory | null = null;
  /** The base URL of the main address, or null if it is disabled. */
  url: string | null = null;

  constructor(private readonly options: NodeHttpOptions) {
    const { config, connectionsMax: descriptors, advertisedNames, clock, logger } = options;
    const limits = new ConnectionLimits({ config, descriptors, throttled: () => 0, clock, logger });
    this.policy = httpPolicy(config, advertisedNames, limits);
  }

  get connectionBudget(): BudgetUsage {
    const remedy = "Use fewer connections per HTTP client, or spread the clients over more nodes.";
    return { ...this.policy.limits.budget, name: "http_connections", remedy };
  }

  /** Starts listening. Throws `ListenError` if a configured address cannot be bound. */
  open(): void {
    const { config, defaultAddress, view } = this.options;
    const configured = (key: AddressKey) => config.text(key) || null;
    const dedicated = {
      metrics: configured("takhin.metrics.address"),
      health: configured("takhin.health.address"),
    };
    const address = config.text("takhin.http.address") ?? defaultAddress;
    const withDedicatedAddress = this.options.mounts.filter((service) =>
      this.dedicatedAddress(service)
    );
    const hasHttp2 = Boolean(config.text("takhin.grpc.address"));
    const isNeeded = address || dedicated.metrics || dedicated.health ||
      withDedicatedAddress.length > 0 || hasHttp2;
    if (!isNeeded) return;
    const nodeView = this.nodeView = view();
    this.traffic = new TrafficHistory(nodeView.services.counts, this.options.clock);
    const { serviceHost } = this.options;
    const reports = new ReportCollector(
      nodeView,
      this.traffic,
      () => serviceHost.internalClient("reports"),
    );
    serviceHost.reportCollector = reports;
    const authenticator = this.authenticator(nodeView);
    const metrics = withMonitoringAccess(metricsRoutes(nodeView), authenticator);
    const health = withMonitoringAccess(healthRoutes(nodeView), authenticator);
    if (dedicated.metrics !== null) {
      this.listen("takhin.metrics.address", dedicated.metrics, metrics);
    }
    if (dedicated.health !== null) this.listen("takhin.health.address", dedicated.health, health);
    const router = this.router = this.createRouter(nodeView, authenticator);
    if (address) {
      const routes = new Map([
        ...router.routes,
        ...(dedicated.metrics === null ? metrics : []),
        ...(dedicated.health === null ? health : []),
        ...clientRoutes(reports, authenticator),
        ...sessionRoutes(authenticator),
      ]);
      this.url = this.listenIfFree("takhin.http.address", address, routes)?.url ?? null;
    }
    for (const service of withDedicatedAddress) {
      this.listenIfFree(
        service.dedicatedAddress!.key,
        this.dedicatedAddress(service)!,
        router.dedicatedRoutes(service),
      );
    }
    this.openHttp2(nodeView, authenticator);
  }

  /** Starts the HTTP/2 services that have an address configured. Throws `ListenError`. */
  private openHttp2(
    { state, security }: NodeView,
    authenticator: HttpAuthenticator,
  ): void {
    const { config, serviceRunner: runner, clock, logger } = this.options;
    for (const { path, http2: service } of this.options.mounts) {
      const address = service && config.text(service.key);
      if (!service || !address) continue;
      const isServing = () => state.name === "running";
      const shared = {
        runner,
        authenticator,
        policy: this.policy,
        isServing,
        clock,
        logger,
      };
      const isEncrypted = address.startsWith("https:");
      const encrypt = isEncrypted ? security.encryptGrpc : null;
      const { Http2Server } = http2Module.get();
      const server = new Http2Server({
        address: addressOf(address),
        encrypt,
        key: service.key,
        path,
        ...shared,
      });
      this.http2Servers.push(server);
      logger.info("listening for gRPC", { address: server.address, isEncrypted });
    }
  }

  private authenticator({ security, services, state }: NodeView): HttpAuthenticator {
    const { config, clock, random } = this.options;
    return new HttpAuthenticator({
      config,
      clock,
      random,
      nodeId: services.nodeId,
      hasAuthorizer: services.authorizer !== null,
      listenerLogins: listenerLogins(config, listenerSpecs(config)),
      storedKeys: new StoredApiKeys(services),
      isStarting: () => state.name === "starting",
      verifier: security.httpCredentials,
      log: security.authenticationLog,
    });
  }

  private createRouter(
    { state, services }: NodeView,
    authenticator: HttpAuthenticator,
  ): ServiceRouter {
    const { config, clock, mounts, serviceRunner: runner } = this.options;
    const brokerHosts = () => {
      const endpoints = [...services.image.brokers.values()].flatMap((each) => each.endpoints);
      return [...new Set(endpoints.map(({ host }) => host))];
    };
    const isBroker = config.list("process.roles").includes("broker");
    return new ServiceRouter({
      mounts,
      runner,
      clock,
      state,
      authenticator,
      isBroker,
      brokerHosts,
    });
  }

  /** Returns a service's dedicated address. Null or an empty string means that it has none. */
  private dedicatedAddress({ dedicatedAddress: dedicated }: HttpService): string | null {
    const { config, defaultAddress } = this.options;
    if (dedicated === undefined) return null;
    const hasDefault = dedicated.hasDefault?.((key) => config.value(key)) ?? true;
    return config.text(dedicated.key) ??
      (defaultAddress === null || !hasDefault
        ? null
        : withPortOffset(defaultAddress, dedicated.portOffset));
  }

  /**
   * Returns null if a default address cannot be bound. Throws `ListenError` if a configured one
   * cannot.
   */
  private listenIfFree(key: AddressKey, address: string, routes: HttpRoutes): HttpServer | null {
    const { config, logger } = this.options;
    try {
      if (config.text(key) === null) this.requireUnclaimed(address);
      return this.listen(key, address, routes);
    } catch (error) {
      if (config.text(key) !== null || !(error instanceof ListenError)) throw error;
      const subject = key === "takhin.http.address" ? "metrics and health are" : `${key} is`;
      logger.warn(`${subject} disabled: failed to bind the default address`, {
        reason: error.message,
      });
      return null;
    }
  }

  /** Throws `ListenError` if a service is configured with the port of this default address. */
  private requireUnclaimed(address: string): void {
    const { config, mounts } = this.options;
    const { port } = addressOf(address);
    const keys = mounts.flatMap((
      { dedicatedAddress, http2 },
    ) => [dedicatedAddress?.key, http2?.key]);
    for (const key of keys) {
      const configured = key && config.text(key);
      if (port === 0 || !configured || addressOf(configured).port !== port) continue;
      throw new ListenError(`port ${port} is configured in ${key}`, null);
    }
  }

  private listen(key: AddressKey, address: string, routes: HttpRoutes): HttpServer {
    const { clock, logger } = this.options;
    const { security } = this.nodeView!;
    const server = new HttpServer({
      key,
      address: addressOf(address),
      encrypt: address.startsWith("https:") ? security.encryptHttp : null,
      routes,
      policy: this.policy,
      clock,
      logger,
    });
    this.servers.push(server);
    logger.info("listening for HTTP", { address: server.url, paths: [...routes.keys()] });
    const isOpen = this.options.config.text("takhin.http.auth") === "none";
    if (
      isOpen && !isLoopback(addressOf(address).host) && security.authorization.authorizer === null
    ) {
      const reason = "takhin.http.auth=none and no authorizer is configured";
      logger.warn("HTTP address allows full access without authentication", {
        address: server.url,
        reason,
      });
    }
    return server;
  }

  /**
   * Closes the HTTP services while the node still serves clients. Metrics and health checks stay
   * available.
   */
  async closeServices(): Promise<void> {
    for (const server of this.http2Servers) server.abandon();
    await this.router?.close();
  }

  async close(): Promise<void> {
    this.traffic?.stop();
    await Promise.all(this.servers.map((server) => server.close()));
  }

  abandon(): void {
    this.traffic?.stop();
    for (const server of [...this.servers, ...this.http2Servers]) server.abandon();
  }
}
