/** The code that a node needs only if it connects to other nodes with TLS or SASL. */
export { readClientSecurity } from "../../security/client_security.ts";
export { secureConnect } from "../../security/secure_connect.ts";
export { LastToken } from "../../security/sasl/token_source.ts";
export { loginAs, PasswordVerifier } from "./peer_probes.ts";
