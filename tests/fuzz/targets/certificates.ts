import { readTestBytes, readTestText } from "../../../lib/testing/testdata.ts";
import { decodePemCertificates, parseCertificate } from "../../../lib/tls/tls_certificate.ts";
import { readIdentity, readTrusted } from "../../../security/tls/stores.ts";
import { bytesOf, inputOf, type Target } from "../harness.ts";

const PEM = await readTestText("tls/server.pem");
const CERTIFICATES = decodePemCertificates(PEM + await readTestText("tls/ca.crt"));
const JKS = inputOf(await readTestBytes("tls/server.jks"));
const PKCS12 = inputOf(await readTestBytes("tls/stores/no-mac.p12"));

/** The content decides the format. Without a password, no integrity check rejects the mutations. */
const storeOf = (
  input: string,
) => ({ type: "PEM", content: bytesOf(input), password: null } as const);

export const CERTIFICATE_TARGETS: readonly Target[] = [{
  name: "certificate",
  parse: (input) => parseCertificate(bytesOf(input)),
  errors: [SyntaxError],
  samples: CERTIFICATES.map(inputOf),
  regressions: [["", 1], ["\x30\0", 1]],
}, {
  name: "truststore",
  parse: (input) => readTrusted(storeOf(input)),
  errors: [SyntaxError],
  samples: [PEM, JKS, PKCS12],
}, {
  name: "keystore",
  parse: (input) => readIdentity(storeOf(input), null),
  errors: [SyntaxError],
  samples: [PEM, PKCS12],
}];
