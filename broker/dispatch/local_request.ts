/** Requests that a node sends to its own controller, without a connection. */
import { withDefaults } from "../../protocol/codec/defaults.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import { nodeClientId } from "../lifecycle/node_client_id.ts";
import { Client } from "../network/client.ts";
import type { RequestContext } from "./api_handler.ts";
import { apiEntry } from "./api_table.ts";
import { failed } from "./handle_request.ts";
import type { Services } from "./services.ts";

/** Handles the request as the controller listener would. */
export async function handleLocalRequest<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: Draft<Message<Q>>,
  services: Services,
): Promise<Decoded<Message<S>>> {
  const entry = apiEntry(api.key);
  if (entry === undefined) {
    throw new KafkaError("UNSUPPORTED_VERSION", `${api.name} is not supported`);
  }
  if (entry.module?.isLoaded === false) await entry.module.load();
  const { handler, max: version } = entry;
  const client = Client.inProcess();
  client.isNode = true;
  const clientId = nodeClientId(services.nodeId);
  const context: RequestContext = { services, client, clientId, version, throttle: null };
  const request = withDefaults(api.request, body);
  let response: Draft<Message> | null;
  try {
    response = await handler.handle(request, context);
  } catch (error) {
    response = failed(handler, error, request, context);
  }
  return withDefaults(api.response, (response ?? {}) as Draft<Message<S>>);
}
