/** The metrics of the budgets that all programs share. Every node reports the same values. */
import type { Coordinator } from "../replica/coordinator/index.js";
import { type Family, gauge, type Sample } from "./family.js";

export function budgetMetrics(budgets: ReturnType<Coordinator["budgets"]>): Family[] {
  const samples = (field: "used" | "limit"): Sample[] =>
    Object.entries(budgets).map(([budget, one]) => ({ labels: { budget }, value: one[field] }));
  return [
    gauge(
      "holdfast_budget_used",
      "The used part of a budget, in bytes or objects.",
      samples("used"),
    ),
    gauge("holdfast_budget_limit", "The size of a budget, in bytes or objects.", samples("limit")),
  ];
}
