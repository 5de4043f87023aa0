/** What a host's name stands for, as the system resolves it (`/etc/hosts`, DNS). */
import { lookup } from "node:dns/promises";
import { canonicalAddress } from "./ip_address.ts";

/** All addresses of a host, an address for itself. Rejects where the name is not known. */
export async function hostAddresses(host: string): Promise<string[]> {
  if (canonicalAddress(host) !== null) return [host];
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
}
