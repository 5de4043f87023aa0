/**
 * The default credential chain of the AWS SDK: a profile, web identity, container credentials and
 * the instance role. Only this file imports the SDK, and it is loaded only if it is needed.
 */
import { defaultProvider } from "@aws-sdk/credential-provider-node";
import { httpRequest } from "../../net/http_client.ts";
import type { Credentials } from "./credentials.ts";

interface SdkRequest {
  readonly method: "GET" | "POST";
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array;
}

/** Sends the SDK's requests to STS and SSO through the client that verifies certificates (ADR 15). */
function requestHandler(truststore: string | null) {
  return {
    async handle({ method, protocol, hostname, port, path, query, headers, body }: SdkRequest) {
      const url = new URL(`${protocol}//${hostname}${port ? `:${port}` : ""}${path}`);
      url.search = new URLSearchParams(query).toString();
      const text = body instanceof Uint8Array ? new TextDecoder().decode(body) : body;
      const response = await httpRequest(url, { method, headers, body: text, truststore });
      return {
        response: {
          statusCode: response.status,
          headers: Object.fromEntries(response.headers),
          body: await response.bytes(),
        },
      };
    },
  };
}

/** Queries the sources again on every call, so that rotated files take effect. */
export function loadFromChain(region: string, truststore: string | null): Promise<Credentials> {
  const clientConfig = { region, requestHandler: requestHandler(truststore) };
  return defaultProvider({ ignoreCache: true, clientConfig })();
}
