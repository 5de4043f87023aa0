/** Searches through topics, and exports of what they find. */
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
import { searchesOf } from "../../search/searches.ts";
import type { ApiContext } from "../context.ts";
import { operation } from "../operation.ts";

const params = z.object({ id: z.string().max(100) });

/** What a search has found is text already, which is not parsed only to be written again. */
function answerOf(json: string, status = 200): Response {
  return new Response(json, {
    status,
    headers: { "content-type": "application/json", "cache-control": "no-store" },
  });
}

const begin = operation({
  method: "post",
  path: "/topics/{topic}/searches",
  tag: "Records",
  summary: "Search a topic",
  description:
    "Searches on, until it has found enough or has searched 1 GiB. Ask for it by its `id`.",
  role: "read",
  params: z.object({ topic: TopicName }),
  body: SearchRequest,
  status: 201,
  response: Search,
  async run({ params: { topic }, body }, context) {
    const job = await searchesOf(context.surface).begin(context.asker, topic, body);
    return answerOf(job.answer(0), 201);
  },
});

const read = operation({
  method: "get",
  path: "/searches/{id}",
  tag: "Records",
  summary: "How far a search is, and what it has found",
  description: "A search that nobody asks for pauses after half a minute.",
  role: "read",
  params,
  query: SearchQuery,
  response: Search,
  run({ params: { id }, query: { after = 0 } }, context) {
    const { job } = searchesOf(context.surface).find(id, context.asker);
    return answerOf(job.answer(after));
  },
});

const resume = operation({
  method: "post",
  path: "/searches/{id}/continue",
  tag: "Records",
  summary: "Have a search go on that has paused",
  role: "read",
  params,
  query: SearchQuery,
  response: Search,
  run({ params: { id }, query: { after = 0 } }, context) {
    const searches = searchesOf(context.surface);
    const { job } = searches.find(id, context.asker);
    searches.resume(job);
    return answerOf(job.answer(after));
  },
});

const end = operation({
  method: "delete",
  path: "/searches/{id}",
  tag: "Records",
  summary: "End a search and forget it",
  role: "read",
  params,
  response: Search,
  run({ params: { id } }, context) {
    const searches = searchesOf(context.surface);
    const { job } = searches.find(id, context.asker);
    searches.remove(job);
    return answerOf(job.answer(Infinity));
  },
});

async function exported(
  { surface, asker }: ApiContext,
  topic: string,
  request: z.output<typeof ExportRequest>,
  query: ExportQuery,
): Promise<Response> {
  const { format = "jsonl", bom = false } = query;
  const { isolation = request.isolation, order = request.order } = query;
  const planned = { ...request, isolation, order };
  const { body, blocked } = await exportRecords(surface, asker, topic, planned, { format, bom });
  return new Response(body, {
    headers: {
      "content-type": EXPORT_WRITERS[format].contentType,
      "content-disposition": `attachment; filename="${topic}.${format}"`,
      "cache-control": "no-store, no-transform",
      ...(blocked.length === 0 ? {} : { "takhin-blocked-partitions": String(blocked.length) }),
    },
  });
}

const exportFound = operation({
  method: "get",
  path: "/searches/{id}/export",
  tag: "Records",
  summary: "Export all that a search finds, whole",
  description: "Searches anew, from the beginning to the end of what was searched for.",
  role: "read",
  params,
  query: ExportQuery,
  contentTypes: ["application/jsonl", "text/csv"],
  response: z.string(),
  async run({ params: { id }, query }, context) {
    const { job, request } = searchesOf(context.surface).find(id, context.asker);
    const { limit: _, ...planned } = request;
    return await exported(context, job.topic, planned, query);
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
    "in which the export stops at an open transaction.",
  role: "read",
  params: z.object({ topic: TopicName }),
  query: ExportQuery,
  body: ExportRequest,
  contentTypes: ["application/jsonl", "text/csv"],
  response: z.string(),
  run: ({ params: { topic }, query, body }, context) => exported(context, topic, body, query),
});

export const SEARCH_OPERATIONS = [begin, read, resume, end, exportFound, exportTopic];
