/** Takhin-specific broker configs for tiered storage. */
import {
  endpointProblem,
  regionProblem,
  storeUrlProblem,
} from "../../lib/object_store/store_url.ts";
import { boolean, type ConfigKeys, int, long, string } from "../define.ts";

/** Each store has its own classes, so any well-formed name is accepted. */
function storageClassProblem(value: string): string | null {
  return /^[\w-]+$/.test(value) ? null : "expected a storage class, such as STANDARD_IA";
}

/** A URL with credentials or an Azure connection string is rejected, and the error must not repeat it. */
export function redactUrl(value: string): string {
  return /[@?]|(?:AccountKey|\bsig)=/i.test(value) ? "[hidden]" : value;
}

export const REMOTE_STORE_CONFIGS = {
  "takhin.remote.url": string(null, {
    doc: "Object store for tiered storage: s3://bucket/prefix, gs://bucket/prefix (Google Cloud " +
      "Storage), az://container/prefix (Azure Blob Storage) or file:///directory. Defaults to " +
      'a directory named "remote" next to the data directory, which all nodes share under ' +
      "--nodes. Other multi-node clusters must set it on every node. It is also required in the " +
      "container image, and if a tiered storage plugin of Kafka is configured.",
    check: storeUrlProblem,
    redact: redactUrl,
    internal: true,
  }),
  "takhin.remote.endpoint": string(null, {
    doc: "URL of the object store's server, such as http://127.0.0.1:9000. For S3, it defaults " +
      "to AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or else AWS. For Azure, it is the storage " +
      "account's URL, and defaults to that of AZURE_STORAGE_ACCOUNT.",
    check: endpointProblem,
    redact: redactUrl,
    internal: true,
  }),
  "takhin.remote.region": string(null, {
    doc: "Region of the S3 bucket. Defaults to AWS_REGION, or else us-east-1.",
    check: regionProblem,
    internal: true,
  }),
  "takhin.remote.credentials": string("environment", {
    doc: "Source of the credentials for Google Cloud and Azure: environment variables, or the " +
      "cloud's metadata service, which is never contacted otherwise. It does not apply to S3.",
    in: ["environment", "metadata-service"],
    internal: true,
  }),
  "takhin.remote.addressing.style": string(null, {
    doc: "Whether S3 requests name the bucket in the path or in the host (virtual-hosted style). " +
      "Defaults to virtual for AWS, and to path for a custom endpoint.",
    in: ["path", "virtual"],
    internal: true,
  }),
  "takhin.remote.sse.algorithm": string(null, {
    doc: "Server-side encryption to request for every object that is written to S3. Defaults to " +
      "aws:kms if takhin.remote.sse.kms.key.id is set, or else to the bucket's encryption.",
    in: ["AES256", "aws:kms", "aws:kms:dsse"],
    internal: true,
  }),
  "takhin.remote.sse.kms.key.id": string(null, {
    doc: "ID, alias or ARN of the KMS key for server-side encryption.",
    check: (value) => /^[!-~]+$/.test(value) ? null : "expected a key ID, alias or ARN",
    internal: true,
  }),
  "takhin.remote.storage.class": string(null, {
    doc: "Storage class or access tier of large data objects, such as STANDARD_IA, NEARLINE or " +
      "Cool. Classes that need a restore request are rejected. Defaults to the bucket's class.",
    check: storageClassProblem,
    internal: true,
  }),
  "takhin.remote.cache.bytes": long(1_073_741_824, {
    doc: "Maximum size of the disk cache for records read from remote storage, in bytes. The " +
      "cache is also limited to a tenth of the free disk space.",
    min: 1_048_576,
    internal: true,
  }),
  "takhin.remote.lag.ms": long(600_000, {
    doc: "Maximum time that a committed record of a tiered topic exists only locally, in " +
      "milliseconds. A lower value causes more requests to the object store.",
    min: 0,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.remote.read.only": boolean(false, {
    doc: "Whether this cluster serves the tiered topics of another cluster from its object " +
      "store, and never writes to that store.",
    internal: true,
  }),
  "takhin.remote.new.topics": boolean(false, {
    doc: "Whether the controller sets remote.storage.enable=true on new topics that do not set " +
      "it. Internal topics are not affected.",
    internal: true,
  }),
  "takhin.remote.takeover.generation": int(0, {
    doc: "Makes this cluster take the object store over from a stopped copy or restore of " +
      "itself, and discard the records that the other cluster uploaded. Set it on the " +
      "controllers to the value that /health reports, and restart them.",
    min: 0,
    internal: true,
  }),
  "takhin.remote.abandon.kafka.segments": boolean(false, {
    doc: "Whether to start on data that Apache Kafka has tiered. Takhin cannot read the objects " +
      "of Kafka's plugins, so only the local segments of those topics remain available.",
    internal: true,
  }),
} as const satisfies ConfigKeys;
