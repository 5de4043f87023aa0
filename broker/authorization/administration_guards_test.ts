import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { SHARE_REPORT_KEY } from "../../protocol/share_report.ts";
import type { OperationName } from "../../security/acl.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";

/** The operations that grant each permission, directly or by implication. */
const GRANT_DESCRIBE: readonly OperationName[] = ["ALL", "DESCRIBE", "READ", "DELETE"];
const GRANT_DESCRIBE_CONFIGS: readonly OperationName[] = [
  "ALL",
  "DESCRIBE_CONFIGS",
  "ALTER_CONFIGS",
];

Deno.test("authorization: a group's in-flight report requires DESCRIBE, and its configs require DESCRIBE_CONFIGS", async () => {
  await using secured = await SecuredBroker.start();
  // Each group is named after the only operation that is allowed on it.
  const operations = [...new Set([...GRANT_DESCRIBE, ...GRANT_DESCRIBE_CONFIGS])];
  await secured.allow(
    ...operations.map((operation) => ({ type: "GROUP", name: operation, operation } as const)),
  );
  const alice = await secured.as("alice");
  const cases: [keys: string[] | null, allowedGroups: readonly string[]][] = [
    [[SHARE_REPORT_KEY], GRANT_DESCRIBE],
    [[SHARE_REPORT_KEY, "consumer.session.timeout.ms"], GRANT_DESCRIBE_CONFIGS],
    [null, GRANT_DESCRIBE_CONFIGS],
  ];
  for (const [configurationKeys, allowedGroups] of cases) {
    for (const resourceName of [...operations, "without-acls"]) {
      const { results: [{ errorCode, configs }] } = await alice.request(DescribeConfigs, 4, {
        resources: [{ resourceType: ConfigResourceType.GROUP, resourceName, configurationKeys }],
      });
      const isAllowed = allowedGroups.includes(resourceName);
      assertEquals(
        [errorCode, configs.length > 0],
        [isAllowed ? ErrorCode.NONE : ErrorCode.GROUP_AUTHORIZATION_FAILED, isAllowed],
        `group ${resourceName}, keys ${configurationKeys}`,
      );
    }
  }
});
