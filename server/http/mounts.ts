/** Hands HTTP requests to what is mounted: the console, the schema registry, the REST proxy. */
import { atMost, type Clock } from "../../lib/async/clock.ts";
import type { NodeState } from "../../broker/lifecycle/node_state.ts";
import type { HttpService, Mounted, ServiceHost } from "../../services/host.ts";
import type { Admission } from "./authentication/authenticator.ts";
import type { HttpHandler, HttpRoutes } from "./http_server.ts";
import { OpenedOnce } from "./lazy_resource.ts";
import { refusal } from "./responses.ts";

/** How long a client had better wait for a node that starts, in seconds. */
const RETRY_S = 1;

/** How long requests that are under way may take when the node ends, in milliseconds. */
const FINISH_MS_MAX = 5_000;

export interface MountsOptions {
  readonly mounts: readonly HttpService[];
  /** Whether this node serves clients. */
  readonly isBroker: boolean;
  readonly surface: ServiceHost;
  readonly state: NodeState;
  readonly admission: Admission;
  /** Where brokers are, for nodes that are none. */
  readonly brokerHosts: () => readonly string[];
  readonly clock: Clock;
}

export class Mounts {
  private readonly opened: ReadonlyMap<HttpService, OpenedOnce<Mounted>>;
  /** How many requests are being answered. */
  private underWay = 0;
  private onIdle: (() => void) | null = null;

  constructor(private readonly options: MountsOptions) {
    const { mounts, surface } = options;
    this.opened = new Map(
      mounts.map((mount) => [mount, new OpenedOnce(() => mount.open(surface))]),
    );
  }

  /** All mounts, as they are beside metrics and health. */
  get routes(): HttpRoutes {
    return new Map(
      this.options.mounts.map((mount) => [`${mount.path}/`, this.handler(mount, mount.path)]),
    );
  }

  /** One mount on an address of its own. */
  ownRoutes(mount: HttpService): HttpRoutes {
    return new Map([["/", this.handler(mount, "")]]);
  }

  /** Why nothing can be served here now, or null. */
  private get hindrance(): Response | null {
    const { isBroker, state, brokerHosts } = this.options;
    if (state.name !== "running") {
      const message = "The node does not serve clients; /health says more.";
      return refusal(503, message, { "retry-after": String(RETRY_S) });
    }
    if (isBroker) return null;
    const hosts = brokerHosts();
    const where = hosts.length === 0 ? "none is known yet" : hosts.join(", ");
    return refusal(421, `This node is a controller only. Ask one of the brokers: ${where}.`);
  }

  private handler(mount: HttpService, path: string): HttpHandler {
    const mounted = this.opened.get(mount)!;
    const handle: HttpHandler = async (request, received) => {
      const hindrance = this.hindrance;
      if (hindrance !== null) return hindrance;
      const place = { url: received.url, base: received.base + path };
      this.underWay++;
      try {
        const asker = await this.options.admission.admit(request, received);
        if (!(asker instanceof Response)) {
          return await (await mounted.get()).handle(request, { asker, ...place });
        }
        if (asker.status !== 401) return asker;
        return await (await mounted.get()).welcome?.(request, place) ?? asker;
      } finally {
        if (--this.underWay === 0) this.onIdle?.();
      }
    };
    const { takesStreams, takesUploads } = mount;
    return Object.assign(handle, { takesStreams, takesUploads });
  }

  /** Has streams end, and requests that are under way be answered: while the node can still do that. */
  async close(): Promise<void> {
    await atMost(this.options.clock, FINISH_MS_MAX, this.finish());
  }

  private async finish(): Promise<void> {
    await Promise.all(this.opened.values().map((each) => each.close()));
    if (this.underWay > 0) await new Promise<void>((resolve) => this.onIdle = resolve);
  }
}
