/** Counts the users of each credential handle, and releases the handle in the node after the last. */
import type { Channel } from "../../../lib/ipc/channel.ts";
import type { Caller, RetainedCaller } from "../../../services/host.ts";
import type { CallerRef, NodeCalls } from "../protocol.ts";

interface Handle {
  readonly id: number;
  users: number;
}

export class CredentialHandles {
  /** A caller's `revocation` identifies its handle, because it survives a copy of the caller. */
  private readonly handles = new WeakMap<NonNullable<Caller["revocation"]>, Handle>();
  /** The retained handles, and whether the node has reported them as revoked. */
  private readonly retained = new Map<number, boolean>();
  private lastRetainedId = 0;

  constructor(private readonly channel: Channel<NodeCalls>) {}

  callerOf({ credential, ...caller }: CallerRef): Caller {
    if (credential === null) return caller;
    const revocation = (): never => {
      throw new Error("only the node can check a credential; use ServiceHost.requireAccess");
    };
    this.handles.set(revocation, { id: credential, users: 0 });
    return { ...caller, revocation };
  }

  private handleOf({ revocation }: Caller): Handle | null {
    if (revocation === undefined) return null;
    const handle = this.handles.get(revocation);
    if (handle === undefined) throw new Error("the node did not issue this caller's credential");
    return handle;
  }

  refOf(caller: Caller): CallerRef {
    const { principal, role, host, port, clientId, apiKey } = caller;
    const credential = this.handleOf(caller)?.id ?? null;
    return { principal, role, host, port, clientId, credential, ...apiKey && { apiKey } };
  }

  /** Keeps the caller's handle valid until the returned function is first called. */
  hold(caller: Caller): () => void {
    let handle = this.handleOf(caller);
    if (handle !== null) handle.users++;
    return () => {
      if (handle !== null && --handle.users === 0) {
        this.retained.delete(handle.id);
        this.channel.notify("releaseCredential", handle.id);
      }
      handle = null;
    };
  }

  retain(source: Caller): RetainedCaller {
    const { retained } = this;
    const credential = --this.lastRetainedId;
    const caller = this.callerOf({ ...this.refOf(source), credential });
    const renew = (next: Caller) => {
      if (!retained.has(credential)) return;
      retained.set(credential, false);
      this.channel.notify("retainCredential", credential, this.refOf(next));
    };
    retained.set(credential, false);
    renew(source);
    return {
      caller,
      renew,
      release: this.hold(caller),
      isRevoked: () => retained.get(credential) ?? true,
    };
  }

  markRevoked(credentials: readonly number[]): void {
    for (const id of credentials) if (this.retained.has(id)) this.retained.set(id, true);
  }
}
