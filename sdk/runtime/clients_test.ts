import { assertThrows } from "../../lib/testing/assert.ts";
import { clientFactory } from "./clients.ts";

const VALID = {
  tls: { ca: "a", cert: "b", key: "c" },
  sasl: { mechanism: "PLAIN", username: "u", password: "p" },
} as const;

Deno.test("clientFactory() rejects every blank or unknown TLS and SASL option", () => {
  clientFactory(VALID, "test");
  for (const [group, options] of Object.entries(VALID)) {
    const create = (value: unknown) => () => clientFactory({ [group]: value }, "test");
    assertThrows(create({ ...options, ssl: true }), TypeError, 'Unknown option "ssl"');
    for (const blank of ["", " \n"]) {
      assertThrows(create(blank), TypeError, group);
      for (const name of Object.keys(options)) {
        assertThrows(create({ ...options, [name]: blank }), TypeError, `${group}.${name}`);
      }
    }
  }
});
