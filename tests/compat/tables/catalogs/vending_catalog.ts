/** A proxy that adds MinIO's temporary credentials, which are limited to one table, to a catalog's responses. */
import { Signer } from "../../../../lib/object_store/s3/signer.ts";
import { textOf } from "../../../../lib/object_store/http/xml.ts";
import type { S3Server } from "../../../support/s3_server.ts";
import { requireTrue } from "../../report.ts";

/** The minimum that MinIO accepts. */
const DURATION_SECONDS = 900;

/** Returns the properties that give access to the files below `location`. */
export async function assumeRole(s3: S3Server, location: string): Promise<Record<string, string>> {
  const Resource = [`${location.replace("s3://", "arn:aws:s3:::")}/*`];
  const Action = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"];
  const Statement = [{ Effect: "Allow", Action, Resource }];
  const payload = new URLSearchParams({
    Action: "AssumeRole",
    Version: "2011-06-15",
    DurationSeconds: `${DURATION_SECONDS}`,
    Policy: JSON.stringify({ Version: "2012-10-17", Statement }),
  }).toString();
  const form = { "content-type": "application/x-www-form-urlencoded" };
  const request = { method: "POST", url: new URL(s3.endpoint), headers: form, payload };
  const headers = await new Signer(s3.env.AWS_REGION, "sts").sign(request, s3, Date.now());
  const response = await fetch(s3.endpoint, { method: "POST", headers, body: payload });
  const xml = await response.text();
  requireTrue(response.ok, `AssumeRole failed: ${xml}`);
  return {
    "s3.access-key-id": textOf(xml, "AccessKeyId"),
    "s3.secret-access-key": textOf(xml, "SecretAccessKey"),
    "s3.session-token": textOf(xml, "SessionToken"),
  };
}

export class VendingCatalog implements AsyncDisposable {
  readonly secrets: string[] = [];
  private readonly server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    (request) => this.handle(request),
  );
  readonly url: string = `http://127.0.0.1:${this.server.addr.port}`;

  constructor(private readonly catalogUrl: string, private readonly s3: S3Server) {}

  private async handle(request: Request): Promise<Response> {
    const { method, url } = request;
    const isRequested = request.headers.has("x-iceberg-access-delegation");
    const body = method === "POST" ? await request.text() : undefined;
    const headers = { "content-type": "application/json" };
    const response = await fetch(url.replace(this.url, this.catalogUrl), { method, headers, body });
    let text = await response.text();
    const location = JSON.parse(text).metadata?.location;
    if (isRequested && location !== undefined) {
      const config = { ...await assumeRole(this.s3, location), "s3.endpoint": this.s3.endpoint };
      this.secrets.push(...Object.values(config).filter((value) => value !== this.s3.endpoint));
      // Parsing and printing the response would round its snapshot IDs.
      const credentials = JSON.stringify([{ prefix: "s3", config }]);
      text = text.replace("{", () => `{"storage-credentials":${credentials},`);
    }
    return new Response(text, { status: response.status, headers });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.server.shutdown();
  }
}
