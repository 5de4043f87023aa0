/** Sends a broker's changes of mirror topics to the active controller, which requires only ClusterAction. */
import type { ControllerChannel } from "../../broker/dispatch/controller_channel.ts";
import type { ResourceResult } from "../../client/admin/requests.ts";
import { changeMirrorTopics } from "../../client/mirror/state.ts";
import type { MirrorChange } from "../../config/mirror/model.ts";

/** Returns one result per change, in order. Rejects with REQUEST_TIMED_OUT if there is no controller. */
export function submitMirrorChanges(
  channel: Pick<ControllerChannel, "request">,
  changes: readonly MirrorChange[],
): Promise<ResourceResult[]> {
  return changeMirrorTopics({ request: (api, body) => channel.request(api, body) }, changes);
}
