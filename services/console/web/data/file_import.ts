/** Uploads a record file. The server parses it, both for the preview and for the import. */
import type {
  ImportFailure,
  ImportQuery,
  ImportReport,
  ImportStatus,
} from "../../api/transfers.ts";
import {
  API_URL,
  errorOf,
  path,
  request,
  RequestError,
  UNREACHABLE,
  withQuery,
} from "./request.ts";

/** A larger file is previewed up to this size. */
export const PREVIEW_BYTES_MAX = 4 * 1024 * 1024;

const POLL_INTERVAL_MS = 500;

/**
 * After an interrupted upload, the outcome is reported as unknown if this many consecutive polls
 * fail.
 */
const FAILED_POLLS_MAX = 10;

/** The browser can no longer read the file, usually because it was edited after it was chosen. */
export const FILE_UNREADABLE = "FILE_UNREADABLE";

export type ImportOptions = Omit<ImportQuery, "dryRun" | "prefix" | "id">;

export interface ImportResult {
  /** Null if the server did not start reading the file, or never reported on it. */
  readonly report: ImportReport | null;
  readonly error: RequestError | null;
  /** False if the connection was lost: the server may have written more than `report` shows. */
  readonly isFinal: boolean;
}

function failure(code: string, isFinal: boolean, report: ImportReport | null): ImportResult {
  return { report, error: new RequestError("", code, 0), isFinal };
}

async function resultOf(response: Response): Promise<ImportResult> {
  if (response.ok) return { report: await response.json(), error: null, isFinal: true };
  const isJson = response.headers.get("content-type")?.includes("json") ?? false;
  const body: Partial<ImportFailure> = isJson ? await response.clone().json() : {};
  const report = body.written === undefined ? null : body as ImportFailure;
  // A 5xx response without a report may come from a reverse proxy, which cannot know what was written.
  const isFinal = report !== null || response.status < 500;
  return { report, error: await errorOf(response), isFinal };
}

/** Returns a result that is not final if the connection fails or `signal` aborts the request. */
async function upload(
  topic: string,
  body: Blob,
  query: ImportQuery,
  signal: AbortSignal,
): Promise<ImportResult> {
  try {
    await body.slice(0, 1).arrayBuffer();
  } catch (error) {
    if (!(error instanceof DOMException)) throw error;
    return failure(FILE_UNREADABLE, true, null);
  }
  const url = new URL(withQuery(path("topics", topic, "import"), query), API_URL);
  const headers = { "content-type": "application/octet-stream" };
  try {
    return await resultOf(await fetch(url, { method: "POST", headers, body, signal }));
  } catch (error) {
    if (!(error instanceof TypeError || signal.aborted)) throw error;
    return failure(UNREACHABLE, false, null);
  }
}

/** Runs a dry run on the file, or on the start of a large one. */
export function previewImport(
  topic: string,
  file: Blob,
  options: ImportOptions,
  signal: AbortSignal,
): Promise<ImportResult> {
  const query = { ...options, dryRun: true, prefix: file.size > PREVIEW_BYTES_MAX };
  return upload(topic, file.slice(0, PREVIEW_BYTES_MAX), query, signal);
}

/** Returns null if the server is unreachable or has not received the upload. */
async function statusOf(id: string): Promise<ImportStatus | null> {
  try {
    return await request<ImportStatus>(path("imports", id));
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return null;
  }
}

function pollInterval(): Promise<null> {
  return new Promise((resolve) => setTimeout(() => resolve(null), POLL_INTERVAL_MS));
}

/**
 * Sends the whole file. If `signal` aborts the upload or the connection drops, polls to find out what
 * was written.
 */
async function uploadWithProgress(
  topic: string,
  file: Blob,
  options: Omit<ImportQuery, "id">,
  signal: AbortSignal,
  onProgress: (report: ImportReport) => void,
): Promise<ImportResult> {
  // `crypto.randomUUID` does not exist on pages served over plain HTTP.
  const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const uploading = upload(topic, file, { ...options, id }, signal);
  let latest: ImportStatus | null = null;
  const poll = async () => {
    const status = await statusOf(id);
    if (status !== null) onProgress(latest = status);
    return status;
  };
  let result: ImportResult | null;
  while ((result = await Promise.race([uploading, pollInterval()])) === null) await poll();
  if (result.isFinal || options.dryRun) return result;
  for (let failedPolls = 0; failedPolls < FAILED_POLLS_MAX; await pollInterval()) {
    const status = await poll();
    failedPolls = status === null ? failedPolls + 1 : 0;
    if (status === null || status.state === "running") continue;
    const error = status.error && new RequestError(status.error.message, status.error.name, 0);
    return { report: status, error, isFinal: true };
  }
  return { ...result, report: latest };
}

/** Imports the file, but writes nothing if a dry run fails on the part that the preview has not read. */
export async function runImport(
  topic: string,
  file: Blob,
  options: ImportOptions,
  signal: AbortSignal,
  onProgress: (report: ImportReport) => void,
): Promise<ImportResult> {
  if (file.size > PREVIEW_BYTES_MAX) {
    const dryRun = { ...options, dryRun: true };
    const { error } = await uploadWithProgress(topic, file, dryRun, signal, onProgress);
    if (error !== null) return { report: null, error, isFinal: true };
  }
  return await uploadWithProgress(topic, file, options, signal, onProgress);
}
