import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Icon } from "../ui/icon.tsx";
import { Link } from "../ui/link.tsx";
import { useBrokerStatus, useHostCounts, useRuleGroups } from "./broker-state.tsx";
import { messages } from "./messages.ts";
import { alertProblems, clusterProblems, hostProblems, type ProblemCount } from "./problem-counts.ts";
import { useRoute } from "./router.ts";
import { pathOfSection, SECTIONS, sectionOf } from "./sections.ts";

/** The links to the views, with the number of problems in each. It is a side bar, or a tab bar on a phone. */
export function Navigation(): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const current = sectionOf(useRoute().segments);
  const { status } = useBrokerStatus();
  const problems = {
    hosts: hostProblems(useHostCounts().data),
    alerts: alertProblems(useRuleGroups().data),
    cluster: clusterProblems(status?.findings ?? []),
  };
  return (
    <nav class="shell-nav" aria-label={t.navigation}>
      <p class="shell-brand">
        <svg viewBox="0 0 32 32" aria-hidden="true">
          <rect width="32" height="32" rx="8" />
          <path d="M5 18h5l3-8 5 13 4-9 1.5 4H27" />
        </svg>
        <span>mon</span>
      </p>
      <ul>
        {SECTIONS.map((section) => (
          <li key={section}>
            <Link to={pathOfSection(section)} aria-current={section === current ? "page" : undefined}>
              <Icon name={section} />
              <span>{t.views[section]}</span>
              {(section === "hosts" || section === "alerts" || section === "cluster") && (
                <ProblemBadge {...problems[section]} describe={t.problems[section]} />
              )}
            </Link>
          </li>
        ))}
      </ul>
      {status !== null && (
        <p class="shell-broker">
          <strong title={status.brokerId}>{status.brokerId}</strong>
          <span>{status.version}</span>
          <span>{t.uptime(format.duration(Number(status.uptimeMs)))}</span>
        </p>
      )}
    </nav>
  );
}

function ProblemBadge({
  count,
  level,
  describe,
}: ProblemCount & { describe: (count: number) => string }): VNode | null {
  if (count === 0) return null;
  return (
    <span class={`shell-count is-${level}`} title={describe(count)}>
      <span aria-hidden="true">{count > 999 ? "999+" : count}</span>
      <span class="hidden">, {describe(count)}</span>
    </span>
  );
}
