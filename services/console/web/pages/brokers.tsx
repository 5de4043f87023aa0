/** The brokers page: brokers, disks, the controller quorum, partitions and reassignments. */
import type { Brokers as BrokersResponse } from "../../api/brokers.ts";
import { useReloadOnOutage } from "../data/availability.ts";
import { useHasRole } from "../data/me.ts";
import { useResource } from "../data/resource.ts";
import { changeQuery, linkTo, type RouteProps } from "../router.ts";
import { texts } from "../text.ts";
import { Button } from "../ui/button.tsx";
import { PageError } from "../ui/notice.tsx";
import { Page, Tabs } from "../ui/page.tsx";
import { BrokerTable } from "./brokers/broker_table.tsx";
import { Integrity } from "./brokers/integrity.tsx";
import { LogDirectories } from "./brokers/log_directories.tsx";
import { Partitions } from "./brokers/partitions.tsx";
import { PlanDialogs } from "./brokers/plan_dialog.tsx";
import { ReassignmentProgress } from "./brokers/progress.tsx";
import { QuorumTable } from "./brokers/quorum.tsx";
import { Reassignments } from "./brokers/reassignments.tsx";
import { Issues } from "./overview/issues.tsx";

const useText = texts({
  brokers: "Brokers",
  partitions: "Partitions",
  reassignments: "Reassignments",
  online: (online: number, all: number) => `${online} of ${all} online`,
  controller: (id: number) => `Active controller: ${id}`,
  elect: "Elect leaders…",
  rebalance: "Rebalance…",
  stale: "Counts are from the last metadata that this broker received.",
  noActions: "Drain, Rebalance and Elect leaders need an active controller.",
  noReassignments: "Reassignments are unknown until there is an active controller.",
}, {
  brokers: "Broker",
  partitions: "分区",
  reassignments: "分区重分配",
  online: (online: number, all: number) => `${online}/${all} 运行中`,
  controller: (id: number) => `活跃 Controller：${id}`,
  elect: "选举 Leader…",
  rebalance: "重新均衡…",
  stale: "以下数量来自此 Broker 最后收到的元数据。",
  noActions: "迁出、重新均衡和选举 Leader 都需要活跃的 Controller。",
  noReassignments: "没有活跃的 Controller，无法获取分区重分配。",
});

const POLL_INTERVAL_MS = 5_000;

const TABS = ["brokers", "partitions", "reassignments"] as const;

function Summary({ state: { nodes, quorum } }: { readonly state: BrokersResponse }) {
  const text = useText();
  const brokers = nodes.filter(({ isBroker }) => isBroker);
  const online = brokers.filter(({ state }) => state === "serving");
  return (
    <>
      <span>{text.online(online.length, brokers.length)}</span>
      {quorum !== null && <span>{text.controller(quorum.leaderId)}</span>}
    </>
  );
}

function BrokersTab({ state }: { readonly state: BrokersResponse }) {
  const text = useText();
  const isAdmin = useHasRole("admin");
  const { nodes, issues, quorum, hasController, storage, builds } = state;
  const brokers = nodes.filter(({ isBroker }) => isBroker);
  return (
    <div className="page-body stack brokers">
      <Issues issues={issues} nodes={nodes} />
      {hasController
        ? <ReassignmentProgress />
        : <p className="muted">{text.stale} {isAdmin && text.noActions}</p>}
      <BrokerTable brokers={brokers} builds={builds} hasController={hasController} />
      <LogDirectories brokers={brokers} storage={storage} />
      <Integrity brokers={brokers} storage={storage} />
      <QuorumTable quorum={quorum} />
    </div>
  );
}

export default function Brokers({ rest: [tab] }: RouteProps) {
  const text = useText();
  const isAdmin = useHasRole("admin");
  const { data, error, reload } = useResource<BrokersResponse>("brokers", {
    pollMs: POLL_INTERVAL_MS,
  });
  useReloadOnOutage(reload);
  const current = TABS.find((each) => each === tab) ?? "brokers";
  const action = (name: "elect" | "rebalance") => (
    <Button
      disabled={!data?.hasController}
      title={data?.hasController === false ? text.noActions : undefined}
      onClick={() => changeQuery({ action: name })}
    >
      {text[name]}
    </Button>
  );
  const tabs = TABS.map((id) => ({
    id,
    title: text[id],
    link: linkTo(id === "brokers" ? [id] : ["brokers", id]),
  }));
  return (
    <Page
      title={text.brokers}
      summary={data && <Summary state={data} />}
      actions={isAdmin && <>{action("elect")}{action("rebalance")}</>}
    >
      <Tabs label={text.brokers} current={current} tabs={tabs} />
      {error && <PageError error={error} onRetry={reload} />}
      {current === "brokers" && data && <BrokersTab state={data} />}
      {current === "partitions" && <Partitions nodes={data?.nodes ?? []} />}
      {current === "reassignments" && data &&
        (data.hasController
          ? <Reassignments />
          : <p className="bar muted">{text.noReassignments}</p>)}
      {isAdmin && <PlanDialogs />}
    </Page>
  );
}
