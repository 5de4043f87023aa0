/**
 * `/session`: how the console's page logs somebody in. `GET` tells who he is and what he may do; `POST` takes what
 * an `Authorization` header proves (`Bearer` and an API key, or `Basic`) and has the browser show it from then on;
 * `DELETE` ends that.
 */
import { principalText } from "../../../security/principal.ts";
import type { Caller } from "../../../services/host/caller.ts";
import type { Admission, Identity } from "./authenticator.ts";
import { type Credentials, credentialsOf, KEY_COOKIE, sessionCookie } from "./credentials.ts";
import type { HttpHandler, HttpRoutes } from "../http_server.ts";
import type { Place } from "../request_origin.ts";
import { refusal } from "../responses.ts";

export interface SessionReport {
  /** Such as `User:alice`. */
  readonly principal: string;
  readonly role: Caller["role"];
}

const NO_STORE = { "cache-control": "no-store" };

const report = ({ principal, role }: Pick<Caller, "principal" | "role">): SessionReport => {
  return { principal: principalText(principal), role };
};

/** No page can read it, and none from elsewhere has it sent. An empty value takes it away. */
function cookie(name: string, value: string, { url, base }: Place): string {
  const secure = url.protocol === "https:" ? "; Secure" : "";
  const end = value === "" ? "; Max-Age=0" : "";
  return `${name}=${value}; Path=${base}/; HttpOnly; SameSite=Strict${secure}${end}`;
}

export function sessionRoutes(admission: Admission): HttpRoutes {
  const { options: { nodeId }, sessions } = admission;
  const sessionName = sessionCookie(nodeId);

  const tell: HttpHandler = async (request, place) => {
    const asker = await admission.admit(request, place);
    return asker instanceof Response ? asker : Response.json(report(asker), { headers: NO_STORE });
  };

  const cookieFor = (shown: Credentials, { principal, revocation }: Identity, place: Place) =>
    shown.kind === "key"
      ? cookie(KEY_COOKIE, shown.key, place)
      : cookie(sessionName, sessions.begin(principal, revocation), place);

  const begin: HttpHandler = async (request, place) => {
    const { headers } = request;
    if (!headers.has("authorization") && !headers.has("x-api-key")) {
      return refusal(400, "An Authorization header must say who logs in.");
    }
    const shown = credentialsOf(headers, nodeId)!;
    const identity = await admission.identify(shown, place.visitor);
    // Where nobody needs a login, there may be nobody who could.
    if (identity === null) return await tell(request, place);
    // The new cookies replace the old ones, which could not be logged out afterwards.
    await admission.logOut(request, place.visitor);
    const response = Response.json(report(identity), { headers: NO_STORE });
    response.headers.append("set-cookie", cookieFor(shown, identity, place));
    // The key's cookie is looked at first, even once the key does not count any more.
    const other = shown.kind === "key" ? sessionName : KEY_COOKIE;
    response.headers.append("set-cookie", cookie(other, "", place));
    return response;
  };

  const end: HttpHandler = async (request, place) => {
    await admission.logOut(request, place.visitor);
    const response = new Response(null, { status: 204 });
    for (const name of [KEY_COOKIE, sessionName]) {
      response.headers.append("set-cookie", cookie(name, "", place));
    }
    return response;
  };

  const methods: Readonly<Record<string, HttpHandler>> = {
    GET: tell,
    HEAD: tell,
    POST: begin,
    DELETE: end,
  };
  const session: HttpHandler = async (request, place) => {
    const handler = methods[request.method];
    if (handler !== undefined) {
      try {
        return await handler(request, place);
      } catch (error) {
        return await admission.refused(request, place.visitor, error);
      }
    }
    return refusal(405, "A session is read, begun and ended: GET, POST, DELETE.", {
      allow: Object.keys(methods).join(", "),
    });
  };
  return new Map([["/session", session]]);
}
