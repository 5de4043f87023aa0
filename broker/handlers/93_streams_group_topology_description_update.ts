/**
 * API 93, StreamsGroupTopologyDescriptionUpdate (KIP-1331). Kafka stores descriptions in a Java
 * plugin. Like a Kafka broker without one, Takhin never requests a description and rejects updates.
 */
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { StreamsGroupTopologyDescriptionUpdate } from "../../protocol/messages/93_streams_group_topology_description_update.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const streamsGroupTopologyDescriptionUpdate = apiHandler({
  api: StreamsGroupTopologyDescriptionUpdate,
  handle(_request, { services }) {
    if (!services.groups.isStreamsProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
    throw new KafkaError(
      "UNSUPPORTED_VERSION",
      "The broker has no streams group topology description plugin configured.",
    );
  },
  failed({ code: errorCode, message }) {
    // Kafka sends no message with a denial.
    const isDenied = errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED;
    return { errorCode, errorMessage: isDenied ? null : message };
  },
});
