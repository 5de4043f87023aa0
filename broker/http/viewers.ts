/** Which routes of the node itself are for those only who may look at it. */
import type { Admission } from "./admission.ts";
import type { HttpHandler, HttpRoutes } from "./http_server.ts";

/** What those ask who only want to know whether a node is there: load balancers, and who starts it anew. */
const FOR_ALL = ["/health/live", "/health/ready", "/health/in-sync"];

/** Has whoever asks say who he is, where the configuration wants that of everybody. */
export function forViewers(routes: HttpRoutes, admission: Admission): HttpRoutes {
  const { config } = admission.options;
  const guarded = (handler: HttpHandler): HttpHandler => async (request, place) => {
    const isNeeded = config.text("takhin.http.auth") === "required";
    const asker = isNeeded ? await admission.admit(request, place) : null;
    return asker instanceof Response ? asker : await handler(request, place);
  };
  return new Map(
    Array.from(routes, ([path, handler]) => [
      path,
      FOR_ALL.includes(path) ? handler : guarded(handler),
    ]),
  );
}
