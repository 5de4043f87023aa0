/** Authorization on a broker that allows access to resources without ACLs. */
import { untilProducerIds } from "../cases/produce.ts";
import { testAclRules } from "../security/acl_rules.ts";
import { asUser, SECURITY_CONFIGS } from "../security/setup.ts";
import { SHARE_CONFIGS } from "../share/setup.ts";
import type { SuiteSet } from "./suite_set.ts";

export const OPEN_AUTHORIZATION: SuiteSet = {
  name: "open_authorization",
  moduleUrl: import.meta.url,
  configs: { ...SECURITY_CONFIGS, ...SHARE_CONFIGS, "allow.everyone.if.no.acl.found": "true" },
  sharesState: true,
  suites: {
    async openAclRules(target) {
      await asUser(target, "admin", untilProducerIds);
      await testAclRules(target);
    },
  },
};
