import { runCases } from "../../support/streams/application_fixture.ts";
import { CRASH_CASES } from "../../support/streams/crash_cases.ts";
import { INSTANCE_CASES } from "../../support/streams/instance_cases.ts";
import { PROCESSING_CASES } from "../../support/streams/processing_cases.ts";
import { RESTORE_CASES } from "../../support/streams/restore_cases.ts";

Deno.test("streams processing", (t) => runCases(t, PROCESSING_CASES));
Deno.test("streams state", (t) => runCases(t, RESTORE_CASES));
Deno.test("streams instances", (t) => runCases(t, INSTANCE_CASES));
Deno.test("streams faults", (t) => runCases(t, CRASH_CASES));
