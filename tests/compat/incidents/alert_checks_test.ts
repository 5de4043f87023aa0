import { assertEquals } from "../../../lib/testing/assert.ts";
import { unexpectedAlerts } from "./alert_checks.ts";
import { critical, warning } from "./scenario.ts";

Deno.test("unexpectedAlerts() returns other critical alerts, wrong nodes and forbidden warnings", () => {
  const expectations = [
    { raises: [warning("Down", { instance: "a" })], tolerates: [critical("Offline")] },
    { forbids: [{ consumergroup: "quiet" }] },
  ];
  const accepted = [
    warning("Down", { instance: "a", job: "j" }),
    critical("Offline"),
    warning("Busy"),
  ];
  const rejected = [
    critical("Full"),
    critical("Down", { instance: "a" }),
    warning("Down", { instance: "b" }),
    warning("Behind", { consumergroup: "quiet" }),
  ];
  assertEquals(unexpectedAlerts([...accepted, ...rejected], expectations), rejected);
});
