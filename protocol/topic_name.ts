/** Kafka's rules for topic names. */

/** The longest topic name (`Topic.MAX_NAME_LENGTH`). */
export const TOPIC_NAME_LENGTH_MAX = 249;

/** Returns the reason that a topic name is invalid, or null if it is valid. */
export function topicNameProblem(name: string): string | null {
  if (name === "") return "the empty string is not allowed";
  if (name === "." || name === "..") return "'.' or '..' is not allowed";
  if (name.length > TOPIC_NAME_LENGTH_MAX) {
    return `the length of '${name}' is longer than the max allowed length ${TOPIC_NAME_LENGTH_MAX}`;
  }
  if (!/^[a-zA-Z0-9._-]+$/.test(name)) {
    return `'${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`;
  }
  return null;
}
