/** Kerberos on the side that accepts somebody. */
import {
  bytesOf,
  CONTINUE_NEEDED,
  describe,
  displayName,
  GssapiContext,
  newPointer,
  releaseName,
  requireGood,
  take,
} from "./gssapi_library.ts";

export { defaultRealm, GssapiError, hasGssapi } from "./gssapi_library.ts";

/** Where the library looks for the node's own key: one file for the process. */
const KEYTAB = "KRB5_KTNAME";

/** Has the library take the node's key from a file. Returns false where it uses another one already. */
export function useKeytab(path: string): boolean {
  const known = Deno.env.get(KEYTAB);
  if (known === undefined) Deno.env.set(KEYTAB, path);
  return known === undefined || known === path;
}

/** One client that proves who it is. */
export class GssapiAcceptor extends GssapiContext {
  private name: string | null = null;

  /** The client's principal, such as `alice@EXAMPLE.ORG`; null until it is known. */
  get principal(): string | null {
    return this.name;
  }

  /** Takes in a token. Returns the one for the client. Rejects with `GssapiError`. */
  async accept(token: Uint8Array): Promise<Uint8Array> {
    const { gss, context } = this;
    const [source, output] = [newPointer(), new BigUint64Array(2)];
    const [status, copy] = [new Uint32Array(1), new Uint8Array(token)];
    const input = describe(copy);
    const major = await gss.gss_accept_sec_context(
      bytesOf(status),
      bytesOf(context),
      null,
      bytesOf(input),
      null,
      bytesOf(source),
      null,
      bytesOf(output),
      null,
      null,
      null,
    );
    const reply = take(gss, output);
    // The call knows the token's address only, which this keeps valid until here.
    copy.fill(0);
    try {
      requireGood(gss, major, status[0]);
      if ((major & CONTINUE_NEEDED) === 0) this.name = displayName(gss, source);
    } finally {
      releaseName(gss, source);
    }
    return reply;
  }
}
