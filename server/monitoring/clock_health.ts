/** Reports a system clock that time-based deletion does not trust. */
import { type ClockProblem, CorroboratedClock } from "../../cluster/time/corroborated_clock.ts";
import type { Problem } from "../../services/host.ts";
import type { NodeView } from "./node_view.ts";

export function clockHealthInput({ services }: Pick<NodeView, "services">): ClockProblem | null {
  const { clock } = services.logs.logEnvironment;
  return clock instanceof CorroboratedClock ? clock.problem : null;
}

export function* clockProblems(facts: ClockProblem | null): Iterable<Problem> {
  if (facts === null) return;
  const seconds = Math.round(Math.abs(facts.aheadMs) / 1000);
  const isAhead = facts.aheadMs > 0;
  yield facts.kind === "stepped"
    ? {
      code: "clockStepped",
      problem: `The system clock has stepped ${isAhead ? "forward" : "backward"} by ${seconds} s.`,
      remedy:
        "If the time is wrong, correct it. If it is right, wait: time-based deletion accepts the step " +
        "after an hour. To accept it now, restart the brokers one at a time.",
    }
    : {
      code: "clockSkewed",
      problem: `The system clock is ${seconds} s ${
        isAhead ? "ahead of" : "behind"
      } the other brokers.`,
      remedy:
        "Synchronize the clocks of all brokers. Until then, time-based deletion uses the earlier time.",
    };
}
