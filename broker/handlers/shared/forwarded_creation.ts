/** Creates topics on behalf of the client whose request needs them. */
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { forward } from "../../dispatch/forwarding.ts";
import type { SendCreateTopics } from "./auto_topic_creation.ts";

const { max: CREATE_TOPICS_VERSION } = parseVersions(CreateTopics.request.versions);

/** The client's ACLs and quota apply to the request, and the audit log names the client. */
export function onBehalfOfClient(context: RequestContext): SendCreateTopics {
  return (request) =>
    forward(CreateTopics, request, { ...context, version: CREATE_TOPICS_VERSION });
}
