/** Routes for importing records from a file and replaying dead-letter topics. */
import { z } from "zod";
import { TopicName } from "../../api/common.ts";
import {
  GroupReplayed,
  GroupReplayRequest,
  ImportFailure,
  ImportId,
  ImportQuery,
  ImportReport,
  ImportStatus,
  ResendQuery,
  ResendRequest,
  Resent,
} from "../../api/transfers.ts";
import { findTarget, requireWriteAccess } from "../../../../client/record_files/import/target.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { createImport } from "../../records/import_records.ts";
import { getImports } from "../../records/imports.ts";
import { DeadLetterReplay } from "../../../../client/replay/dead_letter_replay.ts";
import { createMaskingClient, topicMasks } from "../../records/view_of.ts";
import { replayMasks } from "../../../records/replay_masks.ts";
import { replayGroup } from "../../../../client/replay/group_replay.ts";
import { getClusterState } from "../../state/cluster_state.ts";
import { replayFilter } from "../../search/replay_filter.ts";
import { GroupParams } from "./groups.ts";
import { operation } from "../operation.ts";
import { ConsoleError } from "../console_error.ts";

const tag = "Records";
const params = z.strictObject({ topic: TopicName });

/** A cross-origin page can send these types, or none, without a CORS preflight. */
const FORM_TYPES = /^\s*(?:$|;|text\/plain|application\/x-www-form-urlencoded)/i;

/** The content decides the format, so the Content-Type only has to be safe. Throws `ConsoleError`. */
function requireAcceptableType(headers: Headers): void {
  const type = headers.get("content-type") ?? "";
  // The HTTP server has checked Origin. Only old browsers omit it from a POST, so they must pass a preflight.
  const isUnchecked = !headers.has("origin") && /^Mozilla\//.test(headers.get("user-agent") ?? "");
  if (!/^\s*multipart\//i.test(type) && !(isUnchecked && FORM_TYPES.test(type))) return;
  const message =
    'Send the file itself as the body, with "Content-Type: application/octet-stream".';
  throw new ConsoleError(415, "INVALID_REQUEST", message);
}

const importAll = operation({
  method: "post",
  path: "/topics/{topic}/import",
  tag,
  summary: "Import records from a CSV, JSON Lines or JSON file",
  description: "The body may have any size. Rejected records are listed, and the others are " +
    "written. The import stops at a record that retention would delete, or whose schema or " +
    "partition does not fit; a dry run finds it before anything is written. If the import fails after it has started, the error response also has all fields " +
    "of this response, including `written` and `resume`.",
  role: "write",
  params,
  query: ImportQuery,
  bodyTypes: ["application/jsonl", "application/json", "text/csv", "application/octet-stream"],
  response: ImportReport,
  failure: ImportFailure,
  async run(
    { params: { topic }, query },
    { serviceHost, caller, cluster, request },
  ) {
    const headers = request?.headers ?? new Headers();
    requireAcceptableType(headers);
    const target = await findTarget(cluster, topic);
    await requireWriteAccess(cluster, topic).catch((error) => {
      if (error instanceof KafkaError && error.errorName === "TOPIC_AUTHORIZATION_FAILED") {
        serviceHost.auditOf(caller).denied("Produce", {
          operation: "WRITE",
          resource: `Topic:${topic}`,
        });
      }
      throw error;
    });
    const contentType = headers.get("content-type") ?? "";
    using inspector = serviceHost.internalClient("import");
    const upload = { caller, cluster, inspector, topic, target, query, contentType };
    const job = await createImport(serviceHost, upload);
    const { id, dryRun = false, prefix: isPrefix = false } = query;
    const { status, problem } = await getImports(serviceHost)
      .run(
        { id, caller, topic, dryRun, isPrefix, job },
        request?.body ?? new Blob().stream(),
      );
    const { id: _id, topic: _topic, state: _state, error, ...report } = status;
    if (problem === null) return report;
    const init = { status: problem.status, headers: { "cache-control": "no-store" } };
    return Response.json({ error, ...report }, init);
  },
});

const listImports = operation({
  method: "get",
  path: "/imports",
  tag,
  summary: "List your running and recent imports on this node",
  role: "write",
  response: z.object({ items: z.array(ImportStatus) }),
  run: (_, { serviceHost, caller }) => ({
    items: getImports(serviceHost).list(caller),
  }),
});

const showImport = operation({
  method: "get",
  path: "/imports/{id}",
  tag,
  summary: "Get the progress or the outcome of one of your imports on this node",
  role: "write",
  params: z.strictObject({ id: ImportId }),
  response: ImportStatus,
  run: ({ params: { id } }, { serviceHost, caller }) => getImports(serviceHost).find(id, caller),
});

const resend = operation({
  method: "post",
  path: "/topics/{topic}/resend",
  tag,
  summary: "Replay the records of a dead-letter topic to their original topics",
  description:
    "Each request replays a limited number of records. Repeat it with the returned `next` " +
    "until that is null.",
  role: "write",
  params,
  query: ResendQuery,
  body: ResendRequest,
  response: Resent,
  async run(
    { params: { topic }, query: { dryRun = false }, body },
    { serviceHost, caller },
  ) {
    using cluster = createMaskingClient(serviceHost, caller);
    const masks = replayMasks(topicMasks(serviceHost, caller, topic));
    const filter = await replayFilter({ serviceHost, caller }, cluster, topic, body);
    const { scheduler } = serviceHost;
    using inspector = serviceHost.internalClient("replay");
    const options = { ...filter, client: cluster, inspector, topic, dryRun, masks, scheduler };
    return { ...await new DeadLetterReplay(options).run(), warnings: [] };
  },
});

const replay = operation({
  method: "post",
  path: "/groups/{group}/replay",
  tag: "Groups",
  summary: "Replay a share group's dead letters to their original topics",
  description: "Every group that consumes those topics receives the records again. The position " +
    "is stored, so a later replay sends only new dead letters. Each request replays a limited " +
    "number of records. Repeat it with the returned `next` until that is null.",
  role: "write",
  params: GroupParams,
  query: ResendQuery,
  body: GroupReplayRequest,
  response: GroupReplayed,
  async run(
    { params: { group: groupId }, query: { dryRun = false }, body: request },
    { serviceHost, caller },
  ) {
    using client = createMaskingClient(serviceHost, caller);
    const masksOf = (topic: string) => replayMasks(topicMasks(serviceHost, caller, topic));
    const { scheduler } = serviceHost;
    const run = async () => ({
      ...await replayGroup({ client, groupId, request, dryRun, masksOf, scheduler }),
      warnings: [],
    });
    if (dryRun) return await run();
    const { replayingGroups } = getClusterState(serviceHost);
    if (replayingGroups.has(groupId)) {
      const message = `A replay of group "${groupId}" is in progress. Wait for it to finish.`;
      throw new ConsoleError(409, "INVALID_REQUEST", message);
    }
    replayingGroups.add(groupId);
    return await run().finally(() => replayingGroups.delete(groupId));
  },
});

export const TRANSFER_OPERATIONS = [importAll, listImports, showImport, resend, replay];
