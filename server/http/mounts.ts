/**
 * Routes HTTP requests to the mounted services: the console, the schema registry and the REST
 * proxy.
 */
import { atMost, type Clock } from "../../lib/async/clock.ts";
import type { NodeState } from "../../broker/lifecycle/node_state.ts";
import type { HttpService, Mounted, ServiceHost } from "../../services/host.ts";
import type { Admission } from "./authentication/authenticator.ts";
import type { HttpHandler, HttpRoutes } from "./http_server.ts";
import { OpenedOnce } from "./lazy_resource.ts";
import { refusal } from "./responses.ts";

/** The `Retry-After` value while the node is not running. */
const RETRY_S = 1;

/** How long shutdown waits for in-flight requests. */
const FINISH_MS_MAX = 5_000;

export interface MountsOptions {
  readonly mounts: readonly HttpService[];
  readonly isBroker: boolean;
  readonly surface: ServiceHost;
  readonly state: NodeState;
  readonly admission: Admission;
  /** The hosts of the brokers, which a dedicated controller lists in its error response. */
  readonly brokerHosts: () => readonly string[];
  readonly clock: Clock;
}

export class Mounts {
  private readonly opened: ReadonlyMap<HttpService, OpenedOnce<Mounted>>;
  private underWay = 0;
  private onIdle: (() => void) | null = null;

  constructor(private readonly options: MountsOptions) {
    const { mounts, surface: serviceHost } = options;
    this.opened = new Map(
      mounts.map((service) => [service, new OpenedOnce(() => service.open(serviceHost))]),
    );
  }

  /** The routes of all services on the main HTTP address. */
  get routes(): HttpRoutes {
    return new Map(
      this.options.mounts.map((
        service,
      ) => [`${service.path}/`, this.handler(service, service.path)]),
    );
  }

  /** The routes of one service on its dedicated address. */
  ownRoutes(service: HttpService): HttpRoutes {
    return new Map([["/", this.handler(service, "")]]);
  }

  /** The error response if this node cannot serve requests now, or null. */
  private get hindrance(): Response | null {
    const { isBroker, state, brokerHosts } = this.options;
    if (state.name !== "running") {
      const message = "The node is not serving clients. See /health for details.";
      return refusal(503, message, { "retry-after": String(RETRY_S) });
    }
    if (isBroker) return null;
    const hosts = brokerHosts();
    const brokers = hosts.length === 0 ? "none are known yet" : hosts.join(", ");
    return refusal(
      421,
      `This node is a dedicated controller. Send the request to a broker: ${brokers}.`,
    );
  }

  private handler(service: HttpService, path: string): HttpHandler {
    const lazyHandler = this.opened.get(service)!;
    const handle: HttpHandler = async (request, origin) => {
      const unavailableResponse = this.hindrance;
      if (unavailableResponse !== null) return unavailableResponse;
      const location = { url: origin.url, base: origin.base + path };
      this.underWay++;
      try {
        const caller = await this.options.admission.admit(request, origin);
        if (!(caller instanceof Response)) {
          return await (await lazyHandler.get()).handle(request, { asker: caller, ...location });
        }
        if (caller.status !== 401) return caller;
        return await (await lazyHandler.get()).welcome?.(request, location) ?? caller;
      } finally {
        if (--this.underWay === 0) this.onIdle?.();
      }
    };
    const { takesStreams, takesUploads } = service;
    return Object.assign(handle, { takesStreams, takesUploads });
  }

  /**
   * Ends streams and waits for in-flight requests. Must be called while the node can still serve
   * them.
   */
  async close(): Promise<void> {
    await atMost(this.options.clock, FINISH_MS_MAX, this.finish());
  }

  private async finish(): Promise<void> {
    await Promise.all(this.opened.values().map((each) => each.close()));
    if (this.underWay > 0) await new Promise<void>((resolve) => this.onIdle = resolve);
  }
}
