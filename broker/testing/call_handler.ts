/** Calls an API handler without a connection, at the API's latest version. */
import { requestOf } from "../../cluster/testing/test_controller.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import type { ApiHandler, RequestContext } from "../dispatch/api_handler.ts";
import { failed } from "../dispatch/handle_request.ts";
import type { Services } from "../dispatch/services.ts";
import { Client } from "../network/client.ts";

/** The clock, the scheduler and the logger have defaults. */
export function contextWith(services: Partial<Services>): Omit<RequestContext, "version"> {
  const clock = new ManualClock();
  const scheduler = new Scheduler(clock, (run) => queueMicrotask(run));
  return {
    services: { clock, scheduler, logger: new LogRecorder(), ...services } as Services,
    client: new Client("10.0.0.1", 1, "TEST", "broker"),
    clientId: null,
    throttle: null,
  };
}

/** Returns the response as a client would decode it, also if the handler throws. */
export async function callHandler<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  handler: ApiHandler,
  origin: Omit<RequestContext, "version">,
  body: NoInfer<Draft<Message<Q>>>,
): Promise<Decoded<Message<S>>> {
  const context = { ...origin, version: parseVersions(api.request.versions).max };
  const request = requestOf(api.request, body);
  const response = await Promise.try(() => handler.handle(request, context))
    .catch((error) => failed(handler, error, request, context));
  return requestOf(api.response, response as Draft<Message<S>>);
}
