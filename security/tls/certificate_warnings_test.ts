import { assertEquals } from "../../lib/testing/assert.ts";
import { altNames, certificate as issue } from "../../lib/testing/certificates.ts";
import { readTestText } from "../../lib/testing/testdata.ts";
import { certificateWarnings } from "./certificate_warnings.ts";

const text = await readTestText("tls/server.pem");
const certificate = text.slice(text.indexOf("-----BEGIN CERTIFICATE"));
const EXPIRY_MS = Date.parse("Dec 15 18:42:42 2046 GMT");
const DAY_MS = 24 * 60 * 60 * 1000;

Deno.test("certificateWarnings() reports imminent expiry and a host mismatch", () => {
  const early = EXPIRY_MS - 15 * DAY_MS;
  for (const host of ["localhost", "127.0.0.1", ""]) {
    assertEquals(certificateWarnings(certificate, host, early), []);
  }
  const names = "it is valid for DNS:localhost, IP Address:127.0.0.1";
  for (const host of ["kafka.example.org", "10.0.0.1"]) {
    assertEquals(certificateWarnings(certificate, host, early), [
      `it does not match the advertised host ${host}; ${names}`,
    ]);
  }
  const expiry = "Dec 15 18:42:42 2046 GMT";
  assertEquals(certificateWarnings(certificate, "", EXPIRY_MS - DAY_MS), [
    `it expires on ${expiry}`,
  ]);
  assertEquals(certificateWarnings(certificate, "", EXPIRY_MS), [`it expired on ${expiry}`]);
});

Deno.test("certificateWarnings() accepts a wildcard for one label", () => {
  const { pem } = issue({ name: "kafka", extensions: [altNames("*.kafka.example.org")] });
  assertEquals(certificateWarnings(pem, "node-0.kafka.example.org", 0), []);
  assertEquals(certificateWarnings(pem, "a.b.kafka.example.org", 0).length, 1);
});
