/** Resolves host names with the system resolver (`/etc/hosts`, DNS). */
import process from "node:process";
import { canonicalAddress } from "./ip_address.ts";

/**
 * Returns all addresses of a host. An IP address resolves to itself. Rejects if the name is
 * unknown.
 */
export async function hostAddresses(host: string): Promise<string[]> {
  if (canonicalAddress(host) !== null) return [host];
  // A single node never resolves a name, so the module is loaded on first use.
  const { lookup } = process.getBuiltinModule("node:dns/promises");
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
}
