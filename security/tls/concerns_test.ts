import { assertEquals } from "../../lib/testing/assert.ts";
import { readTestText } from "../../lib/testing/testdata.ts";
import { concernsAbout } from "./concerns.ts";

const text = await readTestText("tls/server.pem");
const certificate = text.slice(text.indexOf("-----BEGIN CERTIFICATE"));
const END_MS = Date.parse("Dec 15 18:42:42 2046 GMT");
const DAY_MS = 24 * 60 * 60 * 1000;

Deno.test("certificates: those that end soon, or are for another name, are worth a warning", () => {
  const early = END_MS - 15 * DAY_MS;
  for (const host of ["localhost", "127.0.0.1", ""]) {
    assertEquals(concernsAbout(certificate, host, early), []);
  }
  const names = "it is for DNS:localhost, IP Address:127.0.0.1";
  for (const host of ["kafka.example.org", "10.0.0.1"]) {
    assertEquals(concernsAbout(certificate, host, early), [
      `clients call this listener ${host}; ${names}`,
    ]);
  }
  const end = "Dec 15 18:42:42 2046 GMT";
  assertEquals(concernsAbout(certificate, "", END_MS - DAY_MS), [`it ends on ${end}`]);
  assertEquals(concernsAbout(certificate, "", END_MS), [`it has ended on ${end}`]);
});
