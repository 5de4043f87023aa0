/** Changes a mirror topic's state without the checks and the quiet period of `mirror promote`. */
import { requireAll } from "../../../client/admin/requests.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { changeMirrorTopics, readMirrorTopics } from "../../../client/mirror/state.ts";
import type { MirrorAction } from "../../../config/mirror/model.ts";
import { until } from "../../../lib/testing/wait.ts";

const stateOf = async (client: ClusterClient, topic: string) =>
  (await readMirrorTopics(client, [topic])).get(topic)!;

/** Returns the new revision. */
export async function changeState(
  client: ClusterClient,
  topic: string,
  action: MirrorAction,
): Promise<number> {
  const { revision } = await stateOf(client, topic);
  requireAll(await changeMirrorTopics(client, [{ topic, revision, action }]));
  await until(async () => (await stateOf(client, topic)).revision > revision);
  return (await stateOf(client, topic)).revision;
}

/** The topic must have one partition. */
export async function promoteDirectly(client: ClusterClient, topic: string): Promise<void> {
  await changeState(client, topic, { kind: "seal", isForced: false });
  await until(async () => (await stateOf(client, topic)).hasFinalMetadata);
  await changeState(client, topic, {
    kind: "promote",
    endOffsets: [await listOffset(client, topic, 0, LATEST)],
  });
}
