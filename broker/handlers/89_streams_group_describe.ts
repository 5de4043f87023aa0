/** API 89, StreamsGroupDescribe: describes streams groups, their topologies and members (KIP-1071). */
import { KafkaError } from "../../protocol/errors.ts";
import { StreamsGroupDescribe } from "../../protocol/messages/89_streams_group_describe.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { describeEachGroup } from "./shared/described_groups.ts";

export const streamsGroupDescribe = apiHandler({
  api: StreamsGroupDescribe,
  async handle(request, context) {
    const { groups } = context.services;
    if (!groups.isStreamsProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
    const read = (id: string) =>
      groups.readInSteps(
        id,
        ({ streams }) => streams.describe(id, request.includeTopologyDescription),
      );
    return { groups: await describeEachGroup(request, context, read) };
  },
  failed({ code: errorCode, message: errorMessage }, { groupIds }) {
    return { groups: groupIds.map((groupId) => ({ groupId, errorCode, errorMessage })) };
  },
});
