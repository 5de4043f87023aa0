/** A share session belongs to the connection that opened it, and ends with that connection (KIP-932). */
import { ShareFetch } from "../../protocol/messages/78_share_fetch.ts";
import { ShareAcknowledge } from "../../protocol/messages/79_share_acknowledge.ts";

export function usesShareSession({ key }: { readonly key: number }): boolean {
  return key === ShareFetch.key || key === ShareAcknowledge.key;
}
