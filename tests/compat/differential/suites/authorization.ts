/** Authorization on a broker that denies access to resources without ACLs. */
import { testAclRules } from "../security/acl_rules.ts";
import { testPermissions } from "../security/permissions.ts";
import { SECURITY_CONFIGS } from "../security/setup.ts";
import { testSinglePermissions } from "../security/single_permissions.ts";
import { SHARE_CONFIGS } from "../share/setup.ts";
import { testStreamsPermissions } from "../streams/permissions.ts";
import type { SuiteSet } from "./suite_set.ts";

export const AUTHORIZATION: SuiteSet = {
  name: "authorization",
  moduleUrl: import.meta.url,
  configs: { ...SECURITY_CONFIGS, ...SHARE_CONFIGS },
  sharesState: true,
  suites: {
    permissions: testPermissions,
    singlePermissions: testSinglePermissions,
    aclRules: testAclRules,
    streamsPermissions: testStreamsPermissions,
  },
};
