/** Routes for searching topics and exporting records. */
import { z } from "zod";
import { EXPORT_WRITERS } from "../../../../client/record_files/write.ts";
import { TopicName } from "../../api/common.ts";
import {
  ExportQuery,
  ExportRequest,
  Search,
  SearchQuery,
  SearchRequest,
} from "../../api/searches.ts";
import { exportRecords } from "../../search/export.ts";
import { getSearches } from "../../search/searches.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";

const params = z.object({ id: z.string().max(100) });

/** Search results are already serialized, so they are sent without being parsed again. */
function jsonResponse(json: string, status = 200): Response {
  return new Response(json, {
    status,
    headers: { "content-type": "application/json", "cache-control": "no-store" },
  });
}

const start = operation({
  method: "post",
  path: "/topics/{topic}/searches",
  tag: "Records",
  summary: "Search a topic",
  description:
    "Starts a background search that runs until it reaches the match limit or has scanned 1 " +
    "GiB. Poll it by its `id`.",
  role: "read",
  params: z.object({ topic: TopicName }),
  body: SearchRequest,
  status: 201,
  response: Search,
  async run({ params: { topic }, body }, context) {
    const job = await getSearches(context.serviceHost).start(context.caller, topic, body);
    return jsonResponse(job.poll(0), 201);
  },
});

const read = operation({
  method: "get",
  path: "/searches/{id}",
  tag: "Records",
  summary: "Get a search's progress and matches",
  description: "A search pauses if it is not polled for 30 seconds.",
  role: "read",
  params,
  query: SearchQuery,
  response: Search,
  async run({ params: { id }, query: { after = 0 } }, context) {
    const { job } = await getSearches(context.serviceHost).find(id, context.caller);
    return jsonResponse(job.poll(after));
  },
});

const resume = operation({
  method: "post",
  path: "/searches/{id}/continue",
  tag: "Records",
  summary: "Resume a paused search",
  role: "read",
  params,
  query: SearchQuery,
  response: Search,
  async run({ params: { id }, query: { after = 0 } }, context) {
    const searches = getSearches(context.serviceHost);
    const { job } = await searches.find(id, context.caller);
    searches.resume(job);
    return jsonResponse(job.poll(after));
  },
});

const cancel = operation({
  method: "delete",
  path: "/searches/{id}",
  tag: "Records",
  summary: "Cancel and delete a search",
  role: "read",
  params,
  response: Search,
  async run({ params: { id } }, context) {
    const searches = getSearches(context.serviceHost);
    const { job } = await searches.find(id, context.caller);
    searches.remove(job);
    return jsonResponse(job.poll(Infinity));
  },
});

async function exportResponse(
  { serviceHost, caller }: ApiContext,
  topic: string,
  request: z.output<typeof ExportRequest>,
  query: ExportQuery,
): Promise<Response> {
  const { format = "jsonl", bom = false } = query;
  const { isolation = request.isolation, order = request.order } = query;
  const planned = { ...request, isolation, order };
  const { body, blocked, omitted } = await exportRecords(serviceHost, caller, topic, planned, {
    format,
    bom,
  });
  return new Response(body, {
    headers: {
      "content-type": EXPORT_WRITERS[format].contentType,
      "content-disposition": `attachment; filename="${topic}.${format}"`,
      "cache-control": "no-store, no-transform",
      ...(blocked.length === 0 ? {} : { "takhin-blocked-partitions": String(blocked.length) }),
      ...(omitted === 0 ? {} : { "takhin-omitted-records": String(omitted) }),
    },
  });
}

const exportMatches = operation({
  method: "get",
  path: "/searches/{id}/export",
  tag: "Records",
  summary: "Export all matches of a search without truncation",
  description: "Runs the search again over its entire range.",
  role: "read",
  params,
  query: ExportQuery,
  contentTypes: ["application/jsonl", "text/csv"],
  response: z.string(),
  async run({ params: { id }, query }, context) {
    const { job, request } = await getSearches(context.serviceHost).find(id, context.caller);
    const { limit: _, ...planned } = request;
    return await exportResponse(context, job.topic, planned, query);
  },
});

const exportTopic = operation({
  method: "post",
  path: "/topics/{topic}/export",
  tag: "Records",
  summary: "Export records",
  description:
    "Exports committed records, oldest first, by default. If a record cannot be read, the " +
    "connection is aborted. The response header `Takhin-Blocked-Partitions` counts the partitions " +
    "in which the export stops at an open transaction, and `Takhin-Omitted-Records` counts the " +
    "selected `records` that are deleted, uncommitted or filtered out.",
  role: "read",
  params: z.object({ topic: TopicName }),
  query: ExportQuery,
  body: ExportRequest,
  contentTypes: ["application/jsonl", "text/csv"],
  response: z.string(),
  run: ({ params: { topic }, query, body }, context) => exportResponse(context, topic, body, query),
});

export const SEARCH_OPERATIONS = [start, read, resume, cancel, exportMatches, exportTopic];
