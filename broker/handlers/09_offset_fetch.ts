/**
 * API 9, OffsetFetch: returns a group's committed offsets (for several groups from version 8 on,
 * KIP-709).
 */
import {
  type FetchedGroup,
  fetchErrorCode,
  fetchFailure,
  fetchResponse,
  type RequestedGroup,
  requestedGroups,
} from "../../coordinator/group/offsets/responses.ts";
import { resolveFetch } from "../../coordinator/group/offsets/topics.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps, mapAsyncInSteps } from "../dispatch/incremental.ts";
import { ResourceCounter } from "./shared/repeated_resources.ts";

function* limitRepeats(groups: readonly RequestedGroup[]): Steps<void> {
  const counter = new ResourceCounter();
  for (const { groupId, topics } of groups) {
    if (topics === null) counter.add(groupId);
    for (const { name, topicId, partitionIndexes } of topics ?? []) {
      yield* counter.child(groupId).child(name || topicId).addAll(partitionIndexes);
      yield;
    }
    yield;
  }
}

async function fetchGroup(
  original: RequestedGroup,
  requireStable: boolean,
  { services, version }: RequestContext,
): Promise<FetchedGroup> {
  const { request, complete } = resolveFetch(services.image, original, version);
  try {
    // An exactly-once application that resumed at a stale offset would write duplicates.
    if (requireStable) await services.groups.confirmLeadership(request.groupId);
    const response = await services.groups.readInSteps(
      request.groupId,
      (shard) => shard.offsets.fetch(request, requireStable, version),
    );
    return complete(response);
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return fetchFailure(original, fetchErrorCode(error.code), version);
  }
}

export const offsetFetch = apiHandler({
  api: OffsetFetch,
  async handle(request, context) {
    const groups = requestedGroups(request, context.version);
    await inSteps(context, limitRepeats(groups));
    const fetched = await mapAsyncInSteps(
      context,
      groups,
      (group) => fetchGroup(group, request.requireStable, context),
    );
    return fetchResponse(fetched, context.version);
  },
  failed({ code }, request, { version }) {
    const groups = requestedGroups(request, version);
    return fetchResponse(groups.map((group) => fetchFailure(group, code, version)), version);
  },
});
