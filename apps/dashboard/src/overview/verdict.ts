import { BrokerState } from "@mon/proto";
import type { StatusView } from "../shell/use-status.ts";
import type { HealthLevel } from "../ui/health-level.ts";
import type { Problem, ProblemInputs, Wording } from "./problems.ts";

/** How things stand, in a few words and the figures behind them. */
export interface Verdict {
  readonly level: HealthLevel;
  readonly title: string;
  readonly detail: string;
}

export interface VerdictInputs
  extends Pick<StatusView, "status" | "failing" | "silenceMs" | "isOutdated">,
    Pick<ProblemInputs, "fleet" | "alerts"> {
  readonly problems: readonly Problem[];
  readonly haveRulesRun: boolean;
}

/** Says "All well" only when the broker responds, hosts report, rules have run, and nothing is wrong. */
export function verdictOf(inputs: VerdictInputs, wording: Wording): Verdict {
  const { status, failing, silenceMs, isOutdated, fleet, problems, haveRulesRun } = inputs;
  const { t, format } = wording;
  const verdict = (level: HealthLevel, title: string, detail: string): Verdict => ({ level, title, detail });
  if (status === null)
    return failing
      ? verdict("bad", t.noConnection, t.noConnectionDetail)
      : verdict("waiting", t.connecting, "");
  if (isOutdated) return verdict("bad", t.noAnswer, t.noAnswerDetail(format.duration(silenceMs ?? 0)));
  if (status.state === BrokerState.STARTING) return verdict("waiting", t.starting, t.startingDetail);
  if (status.state === BrokerState.DRAINING) return verdict("warning", t.stopping, t.stoppingDetail);

  const serious = problems.filter(({ tone }) => tone !== "waiting");
  if (serious.length > 0)
    return verdict(serious[0]!.tone, t.problems(serious.length), figures(inputs, wording));
  if (fleet === undefined) return verdict("waiting", t.ready, t.loadingHosts);
  if (fleet.total === 0) return verdict("waiting", t.ready, t.noHosts);
  // Hosts that report every few minutes are healthy between their reports.
  if (!status.intake?.samplesPerSecond && !fleet.hosts.some(({ state }) => state === "healthy"))
    return verdict("waiting", t.noData, t.noDataDetail(fleet.total));
  return haveRulesRun
    ? verdict("good", t.allWell, figures(inputs, wording))
    : verdict("waiting", t.ready, t.noRules);
}

function figures({ status, fleet, alerts }: VerdictInputs, { t, format }: Wording): string {
  const { samplesPerSecond = 0, ackLatency } = status?.intake ?? {};
  return [
    fleet && t.healthy(fleet.hosts.filter(({ state }) => state === "healthy").length, fleet.total),
    t.firing(alerts.length),
    t.stored(format.value(samplesPerSecond)),
    ackLatency !== undefined &&
      ackLatency.count > 0n &&
      t.acks(format.value(ackLatency.p99Ms, "milliseconds")),
  ]
    .filter(Boolean)
    .join(" · ");
}
