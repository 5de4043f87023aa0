/** The topics that the API lists and counts as internal. */
import { isSystemTopic, SCHEMAS_TOPIC } from "../../../../config/internal_topics.ts";

/** The API reports `_schemas` separately, and the console's pages add it to the internal topics. */
export function holdsInternalState(topic: string): boolean {
  return topic !== SCHEMAS_TOPIC && isSystemTopic(topic);
}
