/** Signing keys and a loopback identity provider for OAuth tests. */
import { createHmac, generateKeyPairSync, type KeyObject, sign } from "node:crypto";

type Json = Readonly<Record<string, unknown>>;

const base64url = (bytes: Uint8Array) =>
  new Uint8Array(bytes).toBase64({ alphabet: "base64url", omitPadding: true });

const encode = (value: Json) => base64url(new TextEncoder().encode(JSON.stringify(value)));

/** The claims that a listener with `EXPECTED_CLAIMS` requires. */
export const ISSUED_FOR_KAFKA = { iss: "issuer", aud: "kafka" } as const;

/** The configs that a listener with a JWKS needs. */
export const EXPECTED_CLAIMS = {
  "sasl.oauthbearer.expected.issuer": ISSUED_FOR_KAFKA.iss,
  "sasl.oauthbearer.expected.audience": ISSUED_FOR_KAFKA.aud,
} as const;

export class SigningKey {
  readonly jwk: Json;
  private readonly privateKey: KeyObject;

  constructor(readonly kid: string, private readonly alg: "ES256" | "RS256" = "ES256") {
    const { publicKey, privateKey } = alg === "ES256"
      ? generateKeyPairSync("ec", { namedCurve: "P-256" })
      : generateKeyPairSync("rsa", { modulusLength: 2048 });
    this.privateKey = privateKey;
    this.jwk = { ...publicKey.export({ format: "jwk" }), kid, use: "sig" };
  }

  sign(claims: Json, header: Json = {}): string {
    const input = `${encode({ alg: this.alg, kid: this.kid, ...header })}.${encode(claims)}`;
    const key = { key: this.privateKey, dsaEncoding: "ieee-p1363" } as const;
    return `${input}.${base64url(sign("sha256", new TextEncoder().encode(input), key))}`;
  }

  /** A token that uses the public key as an HMAC secret. */
  signWithPublicKey(claims: Json): string {
    const input = `${encode({ alg: "HS256", kid: this.kid })}.${encode(claims)}`;
    const mac = createHmac("sha256", JSON.stringify(this.jwk)).update(input).digest();
    return `${input}.${base64url(mac)}`;
  }
}

export const jwksOf = (...keys: readonly Pick<SigningKey, "jwk">[]): string =>
  JSON.stringify({ keys: keys.map(({ jwk }) => jwk) });

export interface ProviderRequest {
  readonly authorization: string | null;
  readonly body: string;
}

/** Responds to every request with `body` and `status`, and records it. */
export class IdentityProvider implements AsyncDisposable {
  status = 200;
  readonly requests: ProviderRequest[] = [];
  readonly acceptHeaders: (string | null)[] = [];
  readonly url: string;
  private readonly server: Deno.HttpServer<Deno.NetAddr>;

  constructor(public body: string, tls?: Deno.TlsCertifiedKeyPem) {
    const options = { hostname: "127.0.0.1", port: 0, onListen() {}, ...tls };
    this.server = Deno.serve(options, async (request) => {
      const authorization = request.headers.get("authorization");
      this.acceptHeaders.push(request.headers.get("accept"));
      this.requests.push({ authorization, body: await request.text() });
      return new Response(this.body, { status: this.status });
    });
    this.url = `${tls === undefined ? "http" : "https"}://127.0.0.1:${this.server.addr.port}/oauth`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server.shutdown();
  }
}
