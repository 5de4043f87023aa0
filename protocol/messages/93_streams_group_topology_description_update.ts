/** API 93, StreamsGroupTopologyDescriptionUpdate. */
import {
  api,
  array,
  type Decoded,
  type Draft,
  int16,
  int32,
  int8,
  list,
  message,
  of,
  string,
  struct,
} from "../schema/schema.ts";

const TopologyDescriptionNode = struct("TopologyDescriptionNode", {
  name: string("0+"),
  nodeType: int8("0+"),
  sourceTopics: list("0+", string),
  sinkTopic: string("0+", { nullable: "0+", default: null }),
  stores: list("0+", string),
  successors: list("0+", string),
});

const TopologyDescription = struct("TopologyDescription", {
  subtopologies: array(
    "0+",
    struct("TopologyDescriptionSubtopology", {
      subtopologyId: string("0+"),
      nodes: array("0+", TopologyDescriptionNode),
    }),
  ),
  globalStores: array(
    "0+",
    struct("TopologyDescriptionGlobalStore", {
      source: of("0+", TopologyDescriptionNode),
      processor: of("0+", TopologyDescriptionNode),
    }),
  ),
});

export const StreamsGroupTopologyDescriptionUpdateRequest = message(
  "StreamsGroupTopologyDescriptionUpdateRequest",
  {
    versions: "0",
    flexible: "0+",
  },
  {
    groupId: string("0+"),
    memberId: string("0+"),
    topologyEpoch: int32("0+"),
    topologyDescription: of("0+", TopologyDescription),
  },
);

export const StreamsGroupTopologyDescriptionUpdateResponse = message(
  "StreamsGroupTopologyDescriptionUpdateResponse",
  {
    versions: "0",
    flexible: "0+",
  },
  {
    throttleTimeMs: int32("0+"),
    errorCode: int16("0+"),
    errorMessage: string("0+", { nullable: "0+", default: null }),
  },
);

export const StreamsGroupTopologyDescriptionUpdate = api(
  93,
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
  ["broker"],
);

export type StreamsGroupTopologyDescriptionUpdateRequest = Decoded<
  typeof StreamsGroupTopologyDescriptionUpdateRequest
>;
export type StreamsGroupTopologyDescriptionUpdateResponse = Draft<
  typeof StreamsGroupTopologyDescriptionUpdateResponse
>;
