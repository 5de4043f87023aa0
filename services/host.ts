/** How something that is served by HTTP comes to a node. */
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { Surface } from "../server/service_host.ts";
import type { Asker } from "./host/caller.ts";

/** Where something is asked for. */
export interface Place {
  /**
   * What the URL's path begins with and is not the mount's: links have it before them. Empty on an address of the
   * mount's own, unless a proxy shows the node below a path.
   */
  readonly base: string;
  /** As whoever asks knows it, also where a proxy stands between. */
  readonly url: URL;
}

/** The part of the URL's path that is the mount's, such as `/api/v1/topics`. */
export function pathOf({ base, url }: Place): string {
  return url.pathname.slice(base.length) || "/";
}

/** Who asks, and where. */
export interface Visit extends Place {
  readonly asker: Asker;
}

export interface Mounted {
  handle(request: Request, visit: Visit): Response | Promise<Response>;
  /**
   * What somebody gets who has to log in first, such as the page where he does that (by `POST /session`, see
   * `server/http/authentication/session_routes.ts`). Null, or no such function, where he is refused.
   */
  welcome?(request: Request, place: Place): Response | null | Promise<Response | null>;
  /** The node ends: what is under way is given up. */
  close(): void | Promise<void>;
}

/** Keys of the addresses that mounts may have for themselves. */
export type MountAddressKey = "takhin.registry.address" | "takhin.proxy.address";

/** What is served by gRPC, which needs an address of its own. */
export interface Http2Mounted {
  handle(request: Http2ServerRequest, response: Http2ServerResponse, asker: Asker): void;
  close(): void | Promise<void>;
}

export interface Http2Mount {
  /** The key of the address; there is none unless it is given. */
  readonly key: "takhin.grpc.address";
  /** Called with the first request. */
  open(surface: Surface): Http2Mounted | Promise<Http2Mounted>;
}

export interface Mount {
  /** Where it is below `takhin.http.address`: empty for whatever else is not there, or such as `/registry`. */
  readonly path: string;
  /** The key of an address of its own, and how far that port is from the one for everything, if neither is given. */
  readonly own?: { readonly key: MountAddressKey; readonly portStep: number };
  readonly http2?: Http2Mount;
  /**
   * Matches the end of the paths whose request bodies may be endless, and which the mount limits itself. All other
   * bodies are subject to the node's limits on size, memory and time.
   */
  readonly takesStreams?: RegExp;
  /** Matches the paths whose POST bodies may have any size, because the mount holds only a bounded part of them. */
  readonly takesUploads?: RegExp;
  /**
   * Called with the first request, once the node serves clients: what nobody asks for costs neither time nor
   * memory.
   */
  open(surface: Surface): Mounted | Promise<Mounted>;
}
