/** `incidents`: causes real incidents, and checks the alerts and the dashboard in a real Prometheus. */
import { joinPath } from "../../../lib/fs/files.ts";
import { PROJECT } from "../../support/processes/spawn.ts";
import { whyMountUnavailable } from "../../support/small_disk.ts";
import { dataDirectory, emptyDirectory } from "../paths.ts";
import type { Report } from "../report.ts";
import { selected } from "../selection.ts";
import { waitUntilClear } from "./alert_checks.ts";
import { DashboardChecks } from "./dashboard_checks.ts";
import { Drill } from "./drill.ts";
import { PROMETHEUS } from "./prometheus.ts";
import { Rig } from "./rig.ts";
import { shortDashboard, shortRules } from "./short_windows.ts";
import { BACKGROUND, STAGES } from "./stages.ts";

function chooseStages(report: Report): string[] {
  const [first, ...others] = Object.keys(STAGES);
  return selected("COMPAT_INCIDENT_STAGES", [first, ...others]) ??
    [first, ...report.sample(others, 1)];
}

export async function incidents(report: Report): Promise<void> {
  const reason = PROMETHEUS.skipReason ?? await whyMountUnavailable();
  if (reason !== null) return report.skip("all incidents", reason);
  await PROMETHEUS.install();
  const stages = chooseStages(report);
  const deploy = Deno.env.get("COMPAT_INCIDENT_DEPLOY") ?? joinPath(PROJECT, "deploy");
  const rules = shortRules(await Deno.readTextFile(`${deploy}/prometheus/takhin.rules.yml`));
  const dashboard = shortDashboard(await Deno.readTextFile(`${deploy}/grafana/takhin.json`));
  await using rig = await Rig.start(await emptyDirectory(dataDirectory("incidents")), rules);
  await using background = new AsyncDisposableStack();
  const drill = new Drill(report, rig, new DashboardChecks(rig.prometheus, dashboard));
  await drill.startBackground(BACKGROUND, background);
  let hasRecovered = true;
  for (const name of stages) {
    if (hasRecovered) hasRecovered = await drill.runStage(name, STAGES[name]);
    else report.skip(name, "an earlier stage did not recover");
  }
  if (report.isSmall) report.notRun("waiting for the abandoned group's alert to end");
  else {
    await report.check(
      "the abandoned group's alert ends",
      () => waitUntilClear(rig.prometheus, [{ consumergroup: "abandoned" }]),
    );
  }
  await drill.finish();
}
