/** A share session belongs to the connection that opened it, and ends with that connection (KIP-932). */

/** It compares names, so that a node starts without loading these schemas. */
export function usesShareSession({ name }: { readonly name: string }): boolean {
  return name === "ShareFetch" || name === "ShareAcknowledge";
}
