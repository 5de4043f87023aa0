/** Requests and caches the access token of OAuth 2.0's client credentials grant (RFC 6749, 4.4). */
import { HEADER_VALUE } from "./config.ts";
import { Endpoint, type HttpContext, type Reply } from "./endpoint.ts";

/** A token is renewed once this share of its lifetime has passed. */
const RENEWAL_SHARE = 0.8;

export class AccessToken {
  private readonly endpoint: Endpoint;
  private cached: { readonly header: string; readonly renewAtMs: number } | null = null;

  constructor(private readonly context: HttpContext) {
    this.endpoint = new Endpoint(context.config["oauth2.access.token.url"]!, context);
  }

  /** Returns the value of the Authorization header. */
  async header(): Promise<string> {
    if (this.cached === null || this.context.now() >= this.cached.renewAtMs) {
      this.cached = await this.parse(await this.request());
    }
    return this.cached.header;
  }

  discard(): void {
    this.cached = null;
  }

  close(): void {
    this.endpoint.close();
  }

  private request(): Promise<Reply> {
    const { config } = this.context;
    const [id, secret] = [config["oauth2.client.id"]!, config["oauth2.client.secret"]!];
    const headers: Record<string, string> = { "content-type": "application/x-www-form-urlencoded" };
    const form = new URLSearchParams();
    form.set(config["oauth2.request.grant.type.property"], config["oauth2.grant.type"]);
    if (config["oauth2.client.scope"]) form.set("scope", config["oauth2.client.scope"]);
    if (config["oauth2.client.authorization.mode"] === "URL") {
      form.set(config["oauth2.request.client.id.property"], id);
      form.set(config["oauth2.request.client.secret.property"], secret);
    } else {
      headers.authorization = `Basic ${new TextEncoder().encode(`${id}:${secret}`).toBase64()}`;
    }
    const body = new TextEncoder().encode(form.toString());
    return this.endpoint.post({ headers: () => Promise.resolve(headers), body });
  }

  private async parse(response: Reply): Promise<NonNullable<AccessToken["cached"]>> {
    const failure = `failed to get an access token: ${this.endpoint.describe(response.status)}`;
    if (response.status >= 300) {
      throw new Error(`${failure}; check oauth2.access.token.url and the oauth2.client settings`);
    }
    const property = this.context.config["oauth2.response.token.property"];
    // The parser's message could quote the token.
    const fields = await new Response(response.body.slice()).json().catch(() => null);
    const header = `${fields?.token_type ?? "Bearer"} ${fields?.[property]}`;
    if (typeof fields?.[property] !== "string" || !HEADER_VALUE.test(header)) {
      throw new Error(
        `${failure}, but without a JSON object that has a token in "${property}"; ` +
          "check oauth2.response.token.property",
      );
    }
    const lifetimeMs = Number(fields.expires_in) > 0 ? Number(fields.expires_in) * 1000 : Infinity;
    return { header, renewAtMs: this.context.now() + lifetimeMs * RENEWAL_SHARE };
  }
}
