/** Saves an attachment of the API. Unlike a link, it reports errors on the page. */
import { API_URL, errorOf, RequestError, UNREACHABLE } from "./request.ts";

/** How long the browser has to start saving the file, in milliseconds. */
const SAVE_TIMEOUT_MS = 60_000;

/** Throws `RequestError`. */
export async function download(path: string): Promise<void> {
  let response: Response;
  let file: Blob;
  try {
    response = await fetch(new URL(path, API_URL));
    if (!response.ok) throw await errorOf(response);
    file = await response.blob();
  } catch (error) {
    throw error instanceof TypeError ? new RequestError("", UNREACHABLE, 0) : error;
  }
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = /filename="(.*)"/.exec(response.headers.get("content-disposition") ?? "")?.[1] ??
    "";
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVE_TIMEOUT_MS);
}
