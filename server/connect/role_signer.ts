/** Authorizes and signs the requests of S3 sinks, so that the node's secret key stays in its process. */
import {
  authorize,
  type NodeRole,
  type RolePolicy,
  type RoleRequest,
} from "../../connect/bucket/node_role.ts";
import { BUCKET_KEYS } from "../../connect/connectors/s3/bucket_settings.ts";
import { FatalError, RetriableError } from "../../connect/data/errors.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { CredentialSource } from "../../lib/object_store/http/renewed_credentials.ts";
import { type Signature, unsignedRequest } from "../../lib/object_store/s3/authenticator.ts";
import type { Credentials } from "../../lib/object_store/s3/credentials.ts";
import { bucketSettings } from "../../lib/object_store/s3/settings.ts";
import { Signer } from "../../lib/object_store/s3/signer.ts";
import { checkKey, checkPrefix } from "../../lib/object_store/store_rules.ts";

/** Other headers and parameters can copy an object from elsewhere, or change who may read it. */
const SINK_HEADER =
  /^(?:range|if-none-match|x-amz-(?:acl|checksum-crc32c|meta-[a-z-]+|server-side-encryption(?:-aws-kms-key-id)?))$/;
const LIST_PARAMETERS = ["list-type", "max-keys", "prefix", "delimiter"];

function isSinkRequest({ operation, key, query = {}, headers = {} }: RoleRequest): boolean {
  const parameters = Object.keys(query);
  if (!Object.keys(headers).every((name) => SINK_HEADER.test(name))) return false;
  if (operation === "GET" || operation === "PUT") return parameters.length === 0;
  return operation === "LIST" && query.prefix === key &&
    parameters.every((name) => LIST_PARAMETERS.includes(name));
}

export class RoleSigner implements NodeRole {
  private source: CredentialSource<Credentials> | null = null;
  private latest: Credentials | null = null;

  /** `openSource` is first called for a request that is allowed. */
  constructor(
    readonly policy: RolePolicy,
    private readonly openSource: () => CredentialSource<Credentials>,
    private readonly clock: Clock,
    private readonly logger: LogOutput,
  ) {}

  async sign(request: RoleRequest): Promise<Signature> {
    if (!isSinkRequest(request)) {
      throw new FatalError("The node's AWS role can only write, read and list objects.");
    }
    if (request.operation === "LIST") checkPrefix(request.key);
    else checkKey(request.key);
    const location = authorize(this.policy, request, BUCKET_KEYS);
    const { url, region } = bucketSettings(location, () => undefined);
    const credentials = await this.credentials();
    const headers = await new Signer(region)
      .sign(unsignedRequest(url, request), credentials, this.clock.now());
    return { headers, accessKeyId: credentials.accessKeyId };
  }

  invalidate(accessKeyId: string): void {
    if (this.latest?.accessKeyId === accessKeyId) this.source?.invalidate(this.latest);
  }

  private async credentials(): Promise<Credentials> {
    try {
      this.source ??= this.openSource();
      return this.latest = await this.source.get();
    } catch (error) {
      // The cause describes the node's environment, which a connector's owner may not read.
      this.logger.warn("failed to load AWS credentials for an S3 sink", { error: String(error) });
      throw new RetriableError(
        "The node failed to load its AWS credentials; its log has the cause. Give the node an " +
          "IAM role, a profile, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.",
      );
    }
  }
}
