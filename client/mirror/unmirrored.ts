/** Keeps `--all-topics` from omitting a source topic whose copy has not started. */
import { sourceOwnedSelector, topicSelector } from "../../config/mirror/topic_selection.ts";
import type { ClusterClient } from "../cluster.ts";
import type { Finding, Topics } from "./cutover.ts";
import { readMirrorSettings, readOwnership } from "./state.ts";

/** Finds the selected source topics that are not among `mirrored`. */
export async function unmirroredTopics(
  client: ClusterClient,
  source: ClusterClient,
  mirrored: Topics,
): Promise<Finding[]> {
  const settings = await readMirrorSettings(client);
  if (settings === null) return [];
  const isSelected = topicSelector(settings);
  const isSourceOwned = sourceOwnedSelector(await readOwnership(client));
  const message =
    "the source topic is selected but not mirrored yet; see `takhin mirror status`, " +
    "or omit it with `takhin mirror start --exclude`";
  return (await source.metadata(null)).topics
    .filter(({ name }) => !mirrored.has(name!) && isSelected(name!) && isSourceOwned(name!))
    .map(({ name }) => ({ resource: name!, message }));
}
