import { AlertState, HostService } from "@mon/proto";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useClient } from "../api/use-rpc.ts";
import type { FleetUsage } from "../hosts/fleet.ts";
import type { FleetStatus } from "../hosts/use-fleet.ts";
import { useBrokerStatus, useRuleGroups } from "../shell/broker-state.tsx";
import { usePermissions } from "../shell/permissions.ts";
import { firingAlerts } from "../shell/problem-counts.ts";
import { Button } from "../ui/button.tsx";
import { Card } from "../ui/card.tsx";
import { ConfirmDialog } from "../ui/dialog.tsx";
import { Icon } from "../ui/icon.tsx";
import { Link } from "../ui/link.tsx";
import { useToast } from "../ui/toast.tsx";
import { type Problem, problemsOf } from "./problems.ts";
import { useWording } from "./use-wording.ts";
import { verdictOf } from "./verdict.ts";

/** One verdict, and below it the problems by area. */
export function HealthSummary({
  hosts,
  usage,
}: {
  hosts: FleetStatus | undefined;
  usage: FleetUsage | undefined;
}): VNode {
  const wording = useWording();
  const broker = useBrokerStatus();
  const rules = useRuleGroups().data;
  const inputs = {
    ...broker,
    fleet: hosts?.fleet,
    alarm: hosts?.alarm,
    usage,
    alerts: firingAlerts(rules).filter(({ silenced }) => !silenced),
    pending: (rules?.groups ?? [])
      .flatMap((group) => group.rules.flatMap((rule) => rule.alerts))
      .filter(({ state, silenced }) => state === AlertState.PENDING && !silenced),
  };
  const problems = problemsOf(inputs, wording);
  const haveRulesRun =
    rules?.groups.some((group) => group.rules.some(({ evaluatedAtMs }) => evaluatedAtMs > 0n)) === true;
  const { level, title, detail } = verdictOf({ ...inputs, problems, haveRulesRun }, wording);
  return (
    <Card isFlush>
      <div class={`overview-verdict is-${level}`}>
        <span class="overview-verdict-icon">
          <Icon name={level} />
        </span>
        <div>
          {/* A screen reader announces a new verdict, but not every new figure. */}
          <h2 aria-live="polite">{title}</h2>
          <p class="muted">{detail}</p>
        </div>
      </div>
      {[...Map.groupBy(problems, ({ area }) => area)].map(([area, ofArea]) => (
        <div key={area} class="overview-problems">
          <h3>{wording.t.areas[area]}</h3>
          <ul>
            {ofArea.map((problem) => (
              <ProblemItem key={problem.title} problem={problem} />
            ))}
          </ul>
        </div>
      ))}
    </Card>
  );
}

function ProblemItem({ problem: { tone, title, detail, link, mayForceDown } }: { problem: Problem }): VNode {
  const { mayAdminister } = usePermissions();
  return (
    <li class={`is-${tone}`}>
      <Icon name={tone === "waiting" ? "info" : tone} />
      <p>
        <Link {...link}>{title}</Link> <span class="muted">{detail}</span>
      </p>
      {mayForceDown && mayAdminister && <ForceDown />}
    </li>
  );
}

/** Makes all brokers mark their failing hosts as down, after a confirmation. */
function ForceDown(): VNode {
  const { t } = useWording();
  const client = useClient(HostService);
  const toast = useToast();
  const [isOpen, setOpen] = useState(false);
  const force = async (): Promise<void> => {
    const { brokers } = await client.forceDown({});
    toast(t.forced(brokers.reduce((sum, { hostsDown }) => sum + Number(hostsDown), 0)));
    const silent = brokers.filter(({ problem }) => problem !== "").map(({ brokerId }) => brokerId);
    if (silent.length > 0) toast(t.notForced(silent.join(", ")), "warning");
  };
  return (
    <>
      <Button isSmall onClick={() => setOpen(true)}>
        {t.forceDown}
      </Button>
      {isOpen && (
        <ConfirmDialog
          title={t.forceDownTitle}
          confirmLabel={t.forceDown}
          isDangerous
          onConfirm={force}
          onClose={() => setOpen(false)}
        >
          <p>{t.forceDownEffect}</p>
        </ConfirmDialog>
      )}
    </>
  );
}
