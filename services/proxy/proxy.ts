/** The REST proxy of a node: both versions of the API. */
import type { Mounted, ServiceHost, Visit } from "../host.ts";
import { App, type Route } from "./http/app.ts";
import { documentRoute } from "./http/openapi.ts";
import { Services } from "./services.ts";
import { consumerRoutes } from "./v2/consumers.ts";
import { produceRoutes as produceRoutesV2 } from "./v2/produce.ts";
import { TOPIC_ROUTES as TOPIC_ROUTES_V2 } from "./v2/topics.ts";
import { ACL_ROUTES } from "./v3/acls.ts";
import { CLUSTER_ROUTES } from "./v3/clusters.ts";
import { CONFIG_ROUTES } from "./v3/configs.ts";
import { GROUP_ROUTES } from "./v3/groups.ts";
import { PARTITION_ROUTES } from "./v3/partitions.ts";
import { produceRoutes } from "./v3/produce.ts";
import { TOPIC_ROUTES } from "./v3/topics.ts";

export class RestProxy implements Mounted {
  private readonly services: Services;
  private readonly app: App;
  /** The route table, for tests that must cover every route. */
  readonly routes: readonly Route[];

  constructor(surface: ServiceHost) {
    this.services = new Services(surface);
    // Where two paths fit, the one that comes first is taken.
    const routes: Route[] = [
      ...TOPIC_ROUTES_V2,
      ...produceRoutesV2(this.services),
      ...consumerRoutes(this.services),
      ...CONFIG_ROUTES,
      ...PARTITION_ROUTES,
      ...produceRoutes(this.services),
      ...TOPIC_ROUTES,
      ...GROUP_ROUTES,
      ...ACL_ROUTES,
      ...CLUSTER_ROUTES,
    ];
    this.routes = [...routes, documentRoute(routes)];
    this.app = new App(surface, this.routes);
  }

  handle(request: Request, visit: Visit): Promise<Response> {
    return this.app.handle(request, visit);
  }

  async close(): Promise<void> {
    await this.services[Symbol.asyncDispose]();
  }
}
