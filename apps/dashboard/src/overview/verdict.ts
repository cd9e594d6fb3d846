import { BrokerState } from "@mon/proto";
import { conditionOf } from "../hosts/fleet.ts";
import { meanSampleRate } from "../intake/intake-history.ts";
import type { StatusView } from "../shell/use-status.ts";
import type { HealthLevel } from "../ui/health-level.ts";
import type { Problem, ProblemInputs, Wording } from "./problems.ts";

/** The overall health in a few words, with the figures that support it. */
export interface Verdict {
  readonly level: HealthLevel;
  readonly title: string;
  readonly detail: string;
}

export interface VerdictInputs
  extends Pick<StatusView, "status" | "history" | "failing" | "silenceMs" | "isOutdated">,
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
  if (!haveRulesRun) return verdict("waiting", t.ready, t.noRules);
  return verdict("good", problems.length === 0 ? t.allWell : t.onlyNotices, figures(inputs, wording));
}

function figures({ status, history, fleet, alerts }: VerdictInputs, { t, format }: Wording): string {
  const ackLatency = status?.intake?.ackLatency;
  const rate = meanSampleRate(history);
  const intake = [
    rate > 0 && t.stored(format.value(rate)),
    ackLatency !== undefined &&
      ackLatency.count > 0n &&
      t.acks(format.value(ackLatency.p99Ms, "milliseconds")),
  ]
    .filter(Boolean)
    .join(" · ");
  return [
    fleet && t.healthy(fleet.hosts.filter((host) => conditionOf(host) === "healthy").length, fleet.total),
    t.firing(alerts.length),
    // Hosts and alerts are those of the whole cluster, but each broker measures only its own intake.
    intake && status?.clusterId ? t.onThisBroker(intake) : intake,
  ]
    .filter(Boolean)
    .join(" · ");
}
