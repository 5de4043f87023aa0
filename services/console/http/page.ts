/** Serves the web console's files. The node also loads this, for clients that have not logged in yet. */
import { pathOf, type RequestLocation } from "../../host.ts";
import { ASSETS_DIRECTORY } from "../assets.ts";
import { Assets } from "./assets.ts";

const assets = new Assets(ASSETS_DIRECTORY);

/** Serves the web console or one of its files. Returns null for any other path. */
export async function servePage(
  request: Request,
  location: RequestLocation,
): Promise<Response | null> {
  const path = pathOf(location);
  if (path.startsWith("/api/")) return null;
  const response = await assets.serve(request, path);
  if (response !== null || path !== "/") return response;
  return new Response(
    "The web console has not been built. The API is documented at /api/v1/docs.\n",
    {
      headers: { "content-type": "text/plain; charset=utf-8" },
    },
  );
}
