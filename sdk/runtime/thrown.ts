/** A callback can throw any value, also one that cannot be converted to a string. */
export function messageOf(thrown: unknown): string {
  if (typeof thrown !== "object" || thrown === null) return String(thrown);
  const { message } = thrown as { message?: unknown };
  return typeof message === "string" ? message : "an object that is not an Error was thrown";
}
