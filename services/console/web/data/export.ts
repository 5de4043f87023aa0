/** Exports a topic's records as a download. */
import type { Search, SearchRequest } from "../../api/searches.ts";
import {
  API_URL,
  errorOf,
  path,
  request,
  RequestError,
  UNREACHABLE,
  withQuery,
} from "./request.ts";

export interface ExportChoice {
  readonly format: "jsonl" | "csv";
  readonly isolation: "committed" | "uncommitted";
}

/** What a download lacks. */
export interface ExportGaps {
  /** The number of partitions in which it stops at an open transaction. */
  readonly blocked: number;
  /** The number of selected records that it does not contain. */
  readonly omitted: number;
}

/** Starts the download of all records that a search matches. Throws `RequestError`. */
export async function exportSearch(id: string, choice: ExportChoice): Promise<ExportGaps> {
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
  return {
    blocked: Number(response.headers.get("takhin-blocked-partitions") ?? 0),
    omitted: Number(response.headers.get("takhin-omitted-records") ?? 0),
  };
}

/** Like `exportSearch`, for a whole topic or the part of it that `scope` describes. */
export async function exportTopic(
  topic: string,
  choice: ExportChoice,
  scope: SearchRequest = {},
): Promise<ExportGaps> {
  const { id } = await request<Search>(path("topics", topic, "searches"), {
    method: "POST",
    body: { ...scope, limit: 1 },
  });
  return await exportSearch(id, choice);
}

/** Returns an export as JSON Lines, or null if it is longer than `lengthMax`. Throws `RequestError`. */
export async function exportText(
  topic: string,
  scope: SearchRequest,
  lengthMax: number,
): Promise<string | null> {
  try {
    const response = await fetch(new URL(path("topics", topic, "export"), API_URL), {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(scope),
    });
    if (!response.ok) throw await errorOf(response);
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    for (let text = ""; text.length <= lengthMax;) {
      const { done, value } = await reader.read();
      if (done) return text;
      text += value;
    }
    await reader.cancel();
    return null;
  } catch (error) {
    throw error instanceof TypeError ? new RequestError("", UNREACHABLE, 0) : error;
  }
}
