/**
 * Preloaded by `deno task test`. If a test opens an S3 store without keys, the AWS SDK must not
 * request the instance role from the machine's metadata service.
 */
Deno.env.set("AWS_EC2_METADATA_DISABLED", "true");
