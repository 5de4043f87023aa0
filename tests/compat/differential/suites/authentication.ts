/** SASL, delegation tokens, and the administration of users and ACLs. */
import { testAuthentication } from "../security/authentication.ts";
import { SECURITY_CONFIGS } from "../security/setup.ts";
import { testTokens } from "../security/tokens.ts";
import { testUsersAndAcls } from "../security/users_and_acls.ts";
import type { SuiteSet } from "./suite_set.ts";

export const AUTHENTICATION: SuiteSet = {
  name: "authentication",
  moduleUrl: import.meta.url,
  configs: SECURITY_CONFIGS,
  sharesState: true,
  suites: {
    authentication: testAuthentication,
    tokens: testTokens,
    usersAndAcls: testUsersAndAcls,
  },
};
