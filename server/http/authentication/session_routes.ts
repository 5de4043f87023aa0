/**
 * `/session`: login for the console. `GET` returns the caller's principal and role. `POST` verifies
 * an `Authorization` header (`Bearer` with an API key or a token, or `Basic`) and sets a cookie.
 * `DELETE` logs out, and returns `takhin.http.logout.url` if that is set.
 */
import { principalText } from "../../../security/principal.ts";
import type { Caller } from "../../../services/host/caller.ts";
import type { HttpAuthenticator } from "./authenticator.ts";
import { parseCredentials, readCookie, sessionCookie } from "./credentials.ts";
import type { HttpHandler, HttpRoutes } from "../http_server.ts";
import type { RequestOrigin } from "../request_origin.ts";
import { errorResponse } from "../responses.ts";

export interface SessionReport {
  /** Such as `User:alice`. */
  readonly principal: string;
  readonly role: Caller["role"];
}

const NO_STORE = { "cache-control": "no-store" };

/** Release 0.4.0 stored an API key in this cookie, which the browser keeps sending to every port. */
const KEY_COOKIE = "takhin_key";

const report = ({ principal, role }: Pick<Caller, "principal" | "role">): SessionReport => {
  return { principal: principalText(principal), role };
};

/**
 * Builds a cookie that scripts cannot read and cross-site requests do not send. An empty value
 * deletes it.
 */
function cookie(name: string, value: string, { url, base }: RequestOrigin): string {
  const secure = url.protocol === "https:" ? "; Secure" : "";
  const end = value === "" ? "; Max-Age=0" : "";
  return `${name}=${value}; Path=${base}/; HttpOnly; SameSite=Strict${secure}${end}`;
}

export function sessionRoutes(authenticator: HttpAuthenticator): HttpRoutes {
  const { options: { nodeId, config }, sessions } = authenticator;
  const sessionName = sessionCookie(nodeId);

  const describe: HttpHandler = async (request, origin) => {
    const caller = await authenticator.authenticate(request, origin);
    return caller instanceof Response
      ? caller
      : Response.json(report(caller), { headers: NO_STORE });
  };

  /** Ends the browser's session and its streams, and sets the cookie to `id`. */
  const replaceSession = (
    id: string,
    { headers }: Request,
    origin: RequestOrigin,
    response: Response,
  ): Response => {
    const previous = readCookie(headers, sessionName);
    if (previous !== null) sessions.end(previous);
    response.headers.append("set-cookie", cookie(sessionName, id, origin));
    if (readCookie(headers, KEY_COOKIE) !== null) {
      response.headers.append("set-cookie", cookie(KEY_COOKIE, "", origin));
    }
    return response;
  };

  const logIn: HttpHandler = async (request, origin) => {
    const { headers } = request;
    if (!headers.has("authorization") && !headers.has("x-api-key")) {
      return errorResponse(400, "Logging in requires an Authorization header.");
    }
    const credentials = parseCredentials(headers, nodeId)!;
    const identity = await authenticator.identify(credentials, origin.remote);
    // If authentication is optional and the cluster has no users, the credentials are ignored.
    if (identity === null) return await describe(request, origin);
    const response = Response.json(report(identity), { headers: NO_STORE });
    return replaceSession(sessions.start(identity), request, origin, response);
  };

  const end: HttpHandler = (request, origin) => {
    const logoutUrl = config.text("takhin.http.logout.url");
    const response = logoutUrl ? Response.json({ logoutUrl }) : new Response(null, { status: 204 });
    return replaceSession("", request, origin, response);
  };

  const methods: Readonly<Record<string, HttpHandler>> = {
    GET: describe,
    HEAD: describe,
    POST: logIn,
    DELETE: end,
  };
  const session: HttpHandler = async (request, origin) => {
    const handler = methods[request.method];
    if (handler !== undefined) {
      try {
        return await handler(request, origin);
      } catch (error) {
        return await authenticator.failureResponse(request, origin.remote, error);
      }
    }
    return errorResponse(405, "Method not allowed. Use GET, POST or DELETE.", {
      allow: Object.keys(methods).join(", "),
    });
  };
  return new Map([["/session", session]]);
}
