/** The credentials of the callers that the service process acts for. It knows them only by handle. */
import { principalText } from "../../../security/principal.ts";
import type { Caller } from "../../../services/host.ts";
import type { CallerRef } from "../protocol.ts";

interface Credential {
  check: Caller["revocation"];
}

const RELEASED: Credential = { check: () => "the request has ended" };

export class CredentialTable {
  /** One for each exchange, client, watch or retained caller at most. */
  private readonly credentials = new Map<number, Credential>();
  /** The principal of each retained handle. */
  private readonly retained = new Map<number, string>();
  private lastId = 0;

  /** The service process releases the handle. */
  issue({ principal, role, host, port, clientId, apiKey, revocation }: Caller): CallerRef {
    const credential = revocation === undefined ? null : ++this.lastId;
    if (credential !== null) this.credentials.set(credential, { check: revocation });
    return { principal, role, host, port, clientId, credential, ...apiKey && { apiKey } };
  }

  /** An unknown handle counts as revoked. */
  callerOf({ credential: id, ...caller }: CallerRef): Caller {
    if (id === null) return caller;
    const credential = this.credentials.get(id) ?? RELEASED;
    return { ...caller, revocation: () => credential.check?.() ?? null };
  }

  retain(id: number, { credential: source, principal }: CallerRef): void {
    const check = source === null ? undefined : (this.credentials.get(source) ?? RELEASED).check;
    // Open connections and watches share the entry, so they follow a renewal.
    this.credentials.set(id, Object.assign(this.credentials.get(id) ?? {}, { check }));
    this.retained.set(id, principalText(principal));
  }

  release(id: number): void {
    this.credentials.delete(id);
    this.retained.delete(id);
  }

  /** Returns the retained handles of the caller's principal whose credential is no longer valid. */
  revokedOf({ principal }: Caller): number[] {
    const name = principalText(principal);
    const revoked: number[] = [];
    for (const [id, owner] of this.retained) {
      if (owner === name && this.credentials.get(id)!.check?.()) revoked.push(id);
    }
    return revoked;
  }

  get size(): number {
    return this.credentials.size;
  }
}
