/** The server side of SASL/GSSAPI (RFC 4752): Kerberos authentication without a security layer. */
import { GssapiAcceptor, GssapiError } from "../../lib/crypto/gssapi.ts";
import { isSamePrincipal } from "../kerberos_names.ts";
import { userNamed } from "../principal.ts";
import {
  EMPTY_TOKEN,
  SaslAuthenticationError,
  type SaslExchange,
  type SaslReply,
} from "./exchange.ts";

/** Offers no security layer (1), with a maximum message size of 0. */
const NO_SECURITY_LAYER = Uint8Array.of(1, 0, 0, 0);

class GssapiExchange implements SaslExchange {
  private readonly acceptor = new GssapiAcceptor();
  private isOffered = false;

  constructor(
    private readonly userOf: (principal: string) => string | null,
    private readonly service: string | null,
  ) {}

  async next(message: Uint8Array): Promise<SaslReply> {
    try {
      const { principal } = this.acceptor;
      if (principal === null) return await this.accept(message);
      if (!this.isOffered) return this.offer();
      return this.finish(message, principal);
    } catch (error) {
      this.acceptor.close();
      if (!(error instanceof GssapiError)) throw error;
      throw new SaslAuthenticationError(error.message);
    }
  }

  private async accept(message: Uint8Array): Promise<SaslReply> {
    const bytes = await this.acceptor.accept(message);
    if (this.acceptor.principal !== null && this.service !== null) {
      // The library accepts a ticket for any principal in the keytab.
      const target = this.acceptor.principalOf("acceptor");
      if (!isSamePrincipal(this.service, target)) {
        throw new SaslAuthenticationError(`the ticket is for ${target}, not for ${this.service}`);
      }
    }
    // If there is no final context token, respond with the security layer offer immediately.
    if (this.acceptor.principal !== null && bytes.length === 0) return this.offer();
    return { bytes, identity: null };
  }

  private offer(): SaslReply {
    this.isOffered = true;
    return { bytes: this.acceptor.wrap(NO_SECURITY_LAYER), identity: null };
  }

  private finish(message: Uint8Array, principal: string): SaslReply {
    const [layer] = this.acceptor.unwrap(message);
    if (layer !== NO_SECURITY_LAYER[0]) {
      throw new SaslAuthenticationError(
        "the client requested an unsupported GSSAPI security layer",
      );
    }
    const user = this.userOf(principal);
    if (user === null) {
      throw new SaslAuthenticationError(
        `no rule of sasl.kerberos.principal.to.local.rules applies to ${principal}`,
      );
    }
    this.acceptor.close();
    return { bytes: EMPTY_TOKEN, identity: { principal: userNamed(user), expiresMs: null } };
  }
}

/** `service` is the principal for which tickets must be issued; null allows any in the keytab. */
export const gssapiExchange = (
  userOf: (principal: string) => string | null,
  service: string | null = null,
): SaslExchange => new GssapiExchange(userOf, service);
