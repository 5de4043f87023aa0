/** The dialogs for a drain, a rebalance and a leader election. They open by URL, so issues can link to them. */
import { useState } from "react";
import type { Notice } from "../../../api/common.ts";
import type { ReassignmentPlan } from "../../../api/reassignments.ts";
import { type Change, usePlan } from "../../data/change.ts";
import { refresh } from "../../data/resource.ts";
import { count } from "../../format.ts";
import { changeQuery, linkTo, navigate, useRoute } from "../../router.ts";
import { pluralize, texts } from "../../text.ts";
import { ChangeDialog } from "../../ui/change_dialog.tsx";
import { ServerNotice } from "../../ui/notice.tsx";
import { showToast } from "../../ui/toast.tsx";
import { failureIn, PartialFailure } from "./partial_failure.tsx";
import { PlanPreview } from "./plan_preview.tsx";
import { parseThrottle, ThrottleField } from "./throttle.tsx";

const useDrainText = texts({
  title: (id: number) => `Drain broker ${id}`,
  description: "Moves all its replicas to other brokers, so that you can remove it. Partitions " +
    "stay available, and you can cancel at any time.",
  action: "Start drain",
  unchanged: "This broker has no replicas, so there is nothing to move.",
  done: (n: number) => `Drain started for ${pluralize(n, "partition")}.`,
}, {
  title: (id: number) => `迁出 Broker ${id}`,
  description: "将其全部副本迁移到其他 Broker，以便下线。迁移期间分区保持可用，可随时取消。",
  action: "开始迁出",
  unchanged: "此 Broker 没有副本，无需迁移。",
  done: (n: number) => `已开始迁出 ${count(n)} 个分区。`,
});

const useRebalanceText = texts({
  title: (_: number) => "Rebalance brokers",
  description: "Spreads replicas and leaders evenly across the brokers. Partitions stay " +
    "available, and you can cancel at any time.",
  action: "Start rebalance",
  unchanged: "The brokers are already balanced.",
  done: (n: number) => `Rebalance started for ${pluralize(n, "partition")}.`,
}, {
  title: () => "重新均衡 Broker",
  description: "将副本和 Leader 均匀分布到各 Broker。迁移期间分区保持可用，可随时取消。",
  action: "开始均衡",
  unchanged: "各 Broker 已经均衡。",
  done: (n: number) => `已开始均衡 ${count(n)} 个分区。`,
});

const useElectText = texts({
  title: (_: number) => "Elect preferred leaders",
  description: "Makes the first replica of each partition its leader, if that replica is in sync.",
  action: "Elect leaders",
  unchanged: "Every preferred replica that is in sync is already the leader.",
  done: (n: number) => `Preferred leaders elected for ${pluralize(n, "partition")}.`,
}, {
  title: () => "选举首选 Leader",
  description: "如果分区的第一个副本已同步，则将其选为 Leader。",
  action: "选举 Leader",
  unchanged: "所有已同步的首选副本都已是 Leader。",
  done: (n: number) => `已为 ${count(n)} 个分区选举首选 Leader。`,
});

const ACTIONS = {
  drain: { path: "reassignments/drain", useText: useDrainText },
  rebalance: { path: "reassignments/rebalance", useText: useRebalanceText },
  elect: { path: "reassignments/elect-leaders", useText: useElectText },
} as const;

type Action = keyof typeof ACTIONS;

/** Refetches everything that a reassignment changes. */
export function refreshBrokers(): void {
  for (const prefix of ["brokers", "reassignments", "cluster"]) void refresh(prefix);
}

const close = () => changeQuery({ action: null, target: null });

function PlanDialog({ action, broker }: { readonly action: Action; readonly broker: number }) {
  const { path, useText } = ACTIONS[action];
  const text = useText();
  const [input, setInput] = useState("");
  const [rejections, setRejections] = useState(0);
  const [failure, setFailure] = useState<Notice | null>(null);
  const throttle = parseThrottle(input);
  const changesOf = (planId?: string): Change[] | null => {
    if (throttle === undefined) return null;
    const target = action === "drain" ? { broker } : {};
    const body = { ...target, throttleBytesPerSecond: throttle ?? undefined, planId };
    return [{ method: "POST", path, body }];
  };
  // The server rejects a plan that is out of date, so a rejection needs a new preview.
  const plan = usePlan<ReassignmentPlan>(changesOf(), rejections);
  if (failure !== null) return <PartialFailure failure={failure} onClose={close} />;
  return (
    <ChangeDialog
      title={text.title(broker)}
      description={text.description}
      changes={changesOf(plan.outcomes?.[0].response?.planId ?? undefined)}
      plan={plan}
      action={text.action}
      canApply={([{ impossible, partitionsChanged }]) => !impossible && partitionsChanged > 0}
      form={action !== "elect" && <ThrottleField value={input} onChange={setInput} />}
      onClose={close}
      onFailed={() => setRejections(rejections + 1)}
      onDone={([{ partitionsChanged, warnings }]) => {
        refreshBrokers();
        const failed = failureIn(warnings);
        if (failed !== null) return setFailure(failed);
        showToast(text.done(partitionsChanged));
        // This tab shows both the progress and the result.
        navigate(linkTo(["brokers"]), { replace: true });
      }}
    >
      {([response]) => {
        if (response.impossible) return <ServerNotice notice={response.impossible} />;
        if (response.partitionsChanged === 0) return <p className="muted">{text.unchanged}</p>;
        return <PlanPreview plan={response} />;
      }}
    </ChangeDialog>
  );
}

export function PlanDialogs() {
  const { query } = useRoute();
  const action = (Object.keys(ACTIONS) as Action[]).find((each) => each === query.get("action"));
  const target = query.get("target") ?? "";
  if (action === undefined || (action === "drain" && !/^\d+$/.test(target))) return null;
  return <PlanDialog key={`${action} ${target}`} action={action} broker={Number(target)} />;
}
