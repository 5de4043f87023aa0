/** Downloads the records of a topic or a search as a file. */
import type { Search } from "../../api/searches.ts";
import { API_URL, errorOf, path, request, withQuery } from "./request.ts";

export const FORMATS = ["jsonl", "csv"] as const;
export type Format = typeof FORMATS[number];

/** Has the browser save all that a search finds. Throws `RequestError` where the node refuses it. */
export async function saveFound(id: string, format: Format): Promise<void> {
  const url = new URL(withQuery(`${path("searches", id)}/export`, { format }), API_URL);
  // The browser would leave the page for the text of an error.
  const abort = new AbortController();
  const response = await fetch(url, { signal: abort.signal });
  if (!response.ok) throw await errorOf(response);
  abort.abort();
  location.assign(url);
}

/** The same with all that is in a topic. */
export async function saveTopic(topic: string, format: Format): Promise<void> {
  const { id } = await request<Search>(path("topics", topic, "searches"), {
    method: "POST",
    body: { limit: 1 },
  });
  await saveFound(id, format);
}
