/** The acceptor (server) side of Kerberos authentication. */
import {
  bufferDescriptor,
  bytesOf,
  checkStatus,
  CONTINUE_NEEDED,
  displayName,
  GssapiContext,
  newPointer,
  releaseName,
  takeBuffer,
} from "./gssapi_library.ts";

export { defaultRealm, GssapiError, hasGssapi } from "./gssapi_library.ts";

/** The environment variable that names the keytab. It applies to the whole process. */
const KEYTAB = "KRB5_KTNAME";

/** Sets the keytab of the process. Returns false if a different keytab is already set. */
export function useKeytab(path: string): boolean {
  const current = Deno.env.get(KEYTAB);
  if (current === undefined) Deno.env.set(KEYTAB, path);
  return current === undefined || current === path;
}

/** Authenticates one client. */
export class GssapiAcceptor extends GssapiContext {
  private name: string | null = null;

  /**
   * The client's principal, such as `alice@EXAMPLE.ORG`, or null until the context is established.
   */
  get principal(): string | null {
    return this.name;
  }

  /** Processes the client's token and returns the response token. Rejects with `GssapiError`. */
  async accept(token: Uint8Array): Promise<Uint8Array> {
    const { gss, context } = this;
    const [source, output] = [newPointer(), new BigUint64Array(2)];
    const [status, copy] = [new Uint32Array(1), new Uint8Array(token)];
    const input = bufferDescriptor(copy);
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
    const reply = takeBuffer(gss, output);
    // The call has only the token's address. This use prevents garbage collection until it returns.
    copy.fill(0);
    try {
      checkStatus(gss, major, status[0]);
      if ((major & CONTINUE_NEEDED) === 0) this.name = displayName(gss, source);
    } finally {
      releaseName(gss, source);
    }
    return reply;
  }
}
