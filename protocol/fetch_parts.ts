/** The parts of the Fetch messages, for code that decodes or encodes one partition at a time. */
import { FetchRequest, FetchResponse } from "./messages/01_fetch.ts";
import { type Field, type Fields, type Message, message } from "./schema/schema.ts";

/** Tagged fields end a struct, so its first part has none. That part must have only fields of fixed size. */
const head = <F extends Fields>({ name, versions }: Message, fields: F): Message<F> =>
  message(`${name}Head`, { versions, flexible: "none" }, fields);

const partitionOf = (whole: Message, topics: Field): Message => {
  const { name, fields } = topics.element!.struct!.fields.partitions.element!.struct!;
  return message(name, whole, fields);
};

const { clusterId, replicaState, topics, forgottenTopicsData, rackId, ...requestHead } =
  FetchRequest.fields;
const { responses, nodeEndpoints, ...responseHead } = FetchResponse.fields;

/** The fields before the topics. */
export const FetchRequestHead = head(FetchRequest, requestHead);
export const FetchResponseHead = head(FetchResponse, responseHead);

export const FetchRequestPartition = partitionOf(FetchRequest, topics);
export const FetchResponsePartition = partitionOf(FetchResponse, responses);

/** The fields after the topics. */
export const FetchRequestTail = message("FetchRequestTail", FetchRequest, {
  clusterId,
  replicaState,
  forgottenTopicsData,
  rackId,
});
export const FetchResponseTail = message("FetchResponseTail", FetchResponse, { nodeEndpoints });
