/** Exports a topic's records as a download. */
import type { Search } from "../../api/searches.ts";
import { API_URL, errorOf, path, request, withQuery } from "./request.ts";

export interface ExportChoice {
  readonly format: "jsonl" | "csv";
  readonly isolation: "committed" | "uncommitted";
}

/**
 * Starts the download of all records that a search matches. Returns the number of partitions in which it
 * stops at an open transaction. Throws `RequestError`.
 */
export async function exportSearch(id: string, choice: ExportChoice): Promise<number> {
  // Export oldest first. Otherwise, an import into a compacted topic would keep each key's oldest
  // value.
  const query = { ...choice, order: "oldest", bom: choice.format === "csv" };
  const url = new URL(withQuery(`${path("searches", id)}/export`, query), API_URL);
  // Check first, because the browser would replace the page with an error response.
  const abort = new AbortController();
  const response = await fetch(url, { signal: abort.signal });
  if (!response.ok) throw await errorOf(response);
  abort.abort();
  location.assign(url);
  return Number(response.headers.get("takhin-blocked-partitions") ?? 0);
}

/** Like `exportSearch`, for a whole topic. */
export async function exportTopic(topic: string, choice: ExportChoice): Promise<number> {
  const { id } = await request<Search>(path("topics", topic, "searches"), {
    method: "POST",
    body: { limit: 1 },
  });
  return await exportSearch(id, choice);
}
