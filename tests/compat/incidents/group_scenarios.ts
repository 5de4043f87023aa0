/** Consumer groups that are in trouble, and groups that only seem to be. */
import { Application, type Trait } from "./application.ts";
import { IN_MAIN, MAIN } from "./rig.ts";
import { type Scenario, warning } from "./scenario.ts";

const LAG_ALERTS = ["TakhinGroupStands", "TakhinGroupBehind", "TakhinGroupInactive"] as const;

const labelsOf = (name: string) => ({ ...MAIN, consumergroup: name, topic: name });

const lagAlertsOf = (consumergroup: string) =>
  LAG_ALERTS.map((alertname) => ({ alertname, consumergroup }));

const hasLag = (name: string) => `kafka_consumergroup_lag_sum{${IN_MAIN},topic="${name}"} > 0`;

/** The group must raise this lag alert, and neither of the others. */
function lagging(alertname: typeof LAG_ALERTS[number], fault: Trait, ...traits: Trait[]): Scenario {
  const name = [fault, ...traits].join("-");
  return async ({ rig, repairs, resources }) => {
    const application = resources.use(await Application.start(rig, name, traits));
    await application.setTraits(fault, ...traits);
    repairs.defer(() => application.setTraits(...traits));
    return {
      raises: [warning(alertname, labelsOf(name))],
      forbids: lagAlertsOf(name).filter((each) => each.alertname !== alertname),
      unhealthyTiles: fault === "stuck" ? /Stalled/ : undefined,
    };
  };
}

/** The group has a lag in records, but must raise no lag alert. */
function keepingUp(trait: Trait, timeLagCondition: string): Scenario {
  return async ({ rig, resources }) => {
    resources.use(await Application.start(rig, trait, [trait]));
    const evidence = `${hasLag(trait)} and takhin_consumergroup_lag_seconds ${timeLagCondition}`;
    return { evidence, forbids: lagAlertsOf(trait) };
  };
}

export const stuckWithSubscribe = lagging("TakhinGroupStands", "stuck");
export const stuckWithAssign = lagging("TakhinGroupStands", "stuck", "assign");
export const slowConsumer = lagging("TakhinGroupBehind", "slow");
export const stoppedConsumer = lagging("TakhinGroupInactive", "stopped");
export const quietTopic = keepingUp("quiet", "== 0");
export const backfill = keepingUp("backfill", ">= 30 * 86400");

export const steadyTraffic: Scenario = async ({ rig, resources }) => {
  resources.use(await Application.start(rig, "orders"));
  return {};
};

export const abandonedGroup: Scenario = async ({ rig, resources }) => {
  await resources.use(await Application.start(rig, "abandoned")).setTraits("stopped");
  const [stands, behind, inactive] = lagAlertsOf("abandoned");
  return {
    evidence: hasLag("abandoned"),
    tolerates: [{ ...inactive, severity: "warning" }],
    forbids: [stands, behind],
  };
};

export const consumerDeploy: Scenario = async ({ rig, resources }) => {
  const application = resources.use(await Application.start(rig, "deployed"));
  await application.setTraits("stopped");
  await rig.waitForSeries('kafka_consumergroup_members{consumergroup="deployed"} == 0');
  await application.restartConsumer();
  return { forbids: lagAlertsOf("deployed") };
};

/** Its healthy group has the name of a stuck one, which it must not hide. */
export const secondCluster: Scenario = async ({ rig, resources }) => {
  resources.use(await Application.start(rig, "stuck", [], [rig.neighbor]));
  return { evidence: `kafka_consumergroup_lag_sum{instance="${rig.neighbor.instance}"}` };
};
