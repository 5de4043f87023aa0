/** A node's REST proxy, which serves APIs v2 and v3. */
import type { HttpContext, HttpServiceHandler, ServiceHost } from "../host.ts";
import { App, type ProxyOperation } from "./http/app.ts";
import { documentOperation } from "./http/openapi.ts";
import { Services } from "./services.ts";
import { consumerOperations } from "./v2/consumers.ts";
import { produceOperations as produceOperationsV2 } from "./v2/produce.ts";
import { shareConsumerOperations } from "./v2/share_consumers.ts";
import { TOPIC_OPERATIONS as TOPIC_OPERATIONS_V2 } from "./v2/topics.ts";
import { ACL_OPERATIONS } from "./v3/acls.ts";
import { CLUSTER_OPERATIONS } from "./v3/clusters.ts";
import { CONFIG_OPERATIONS } from "./v3/configs.ts";
import { GROUP_OPERATIONS } from "./v3/groups.ts";
import { PARTITION_OPERATIONS } from "./v3/partitions.ts";
import { produceOperations } from "./v3/produce.ts";
import { TOPIC_OPERATIONS } from "./v3/topics.ts";

export class RestProxy implements HttpServiceHandler {
  private readonly services: Services;
  private readonly app: App;
  /** For tests that must cover every route. */
  readonly operations: readonly ProxyOperation[];

  constructor(serviceHost: ServiceHost) {
    this.services = new Services(serviceHost);
    // If several paths match a request, the first one wins.
    const operations: ProxyOperation[] = [
      ...TOPIC_OPERATIONS_V2,
      ...produceOperationsV2(this.services),
      ...consumerOperations(this.services),
      ...shareConsumerOperations(this.services),
      ...CONFIG_OPERATIONS,
      ...PARTITION_OPERATIONS,
      ...produceOperations(this.services),
      ...TOPIC_OPERATIONS,
      ...GROUP_OPERATIONS,
      ...ACL_OPERATIONS,
      ...CLUSTER_OPERATIONS,
    ];
    this.operations = [...operations, documentOperation(operations)];
    this.app = new App(serviceHost, this.operations);
  }

  handle(request: Request, httpContext: HttpContext): Promise<Response> {
    return this.app.handle(request, httpContext);
  }

  async close(): Promise<void> {
    await this.services[Symbol.asyncDispose]();
  }
}
