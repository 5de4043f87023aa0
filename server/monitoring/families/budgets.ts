/** Metrics of the limits that state can grow into. */
import type { BudgetUsage } from "../../../lib/budget_usage.ts";
import { counter, type Family, gauge, labels, rows, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const BUDGET_METRICS = {
  used: gauge(
    "takhin_budget_used",
    "Usage of a budget, in estimated bytes or in entries.",
    ["budget"],
  ),
  limit: gauge(
    "takhin_budget_limit",
    "Usage at which a budget starts to reject requests or to evict state.",
    ["budget"],
  ),
  expiredIds: counter(
    "takhin_transactional_ids_expired_early_total",
    "Idle transactional IDs that expired early to free memory for new ones.",
  ),
};

export function budgetFamilies(view: NodeView, budgets: readonly BudgetUsage[]): Family[] {
  const labelsOf = ({ name }: BudgetUsage): string => labels({ budget: name });
  return [
    rows(BUDGET_METRICS.used, budgets, labelsOf, ({ used }) => used),
    rows(BUDGET_METRICS.limit, budgets, labelsOf, ({ limit }) => limit),
    single(BUDGET_METRICS.expiredIds, view.services.transactions.earlyExpiration.expiredIds),
  ];
}
