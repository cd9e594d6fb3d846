import "./targets.css";
import { type ListTargetsResponse, TargetService, TargetState } from "@mon/proto";
import type { VNode } from "preact";
import { useShowMore } from "../alerts/show-more.tsx";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRoute } from "../shell/router.ts";
import { Card } from "../ui/card.tsx";
import { Checkbox, TextField } from "../ui/fields.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { EmptyState, Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { JobCard, type TargetRow } from "./job-card.tsx";
import { messages } from "./messages.ts";

/** The scrape targets of all agents, at `#/targets?q=&down=&dropped=`. */
export function TargetsView(): VNode {
  const t = useMessages(messages);
  const query = useRpc(TargetService.method.listTargets, {}, { intervalMs: 10_000 });
  return (
    <>
      <PageHeader title={t.title} parents={[{ to: "/hosts", label: t.hosts }]} />
      <Loaded query={query}>{(list) => <Jobs {...list} />}</Loaded>
    </>
  );
}

function isDown({ state }: TargetRow): boolean {
  return state === TargetState.DOWN;
}

function searchText({ job, url, agent, lastError, labels, discoveredLabels }: TargetRow): string {
  const pairs = Object.entries(url === "" ? discoveredLabels : labels).map((pair) => pair.join("="));
  return [job, url, agent, lastError, ...pairs].join(" ").toLowerCase();
}

function Jobs({ agents, missing }: ListTargetsResponse): VNode {
  const t = useMessages(messages);
  const { params, setParams } = useRoute();
  const [search, downOnly, withDropped] = [params.get("q") ?? "", params.has("down"), params.has("dropped")];
  const rows = agents
    .flatMap(({ hostId, targets }) => targets.map((target) => ({ ...target, agent: hostId })))
    .sort((a, b) => Number(isDown(b)) - Number(isDown(a)));
  const isWanted = (row: TargetRow): boolean =>
    (downOnly ? isDown(row) : withDropped || row.state !== TargetState.DROPPED) &&
    (search === "" || searchText(row).includes(search.trim().toLowerCase()));
  const totals = agents.flatMap(({ jobs }) => jobs);
  const found = [...new Set(totals.map(({ name }) => name))]
    .sort()
    .map((name) => {
      const all = rows.filter(({ job }) => job === name);
      return { name, all, rows: all.filter(isWanted) };
    })
    .filter((job) => job.rows.length > 0 || (search === "" && !downOnly))
    .sort((a, b) => Number(b.rows.some(isDown)) - Number(a.rows.some(isDown)));
  const [shown, more] = useShowMore(found, 20);
  const [troubled, moreTroubled] = useShowMore(
    agents.filter(({ problems }) => problems.length > 0),
    5,
  );
  return (
    <>
      <div class="ui-row targets-filters">
        <TextField
          type="search"
          isLabelHidden
          label={t.search}
          placeholder={t.search}
          value={search}
          onValue={(q) => setParams({ q })}
        />
        <Checkbox
          label={t.downOnly(rows.filter(isDown).length)}
          checked={downOnly}
          onChecked={(on) => setParams({ down: on ? "yes" : null })}
        />
        <Checkbox
          label={t.withDropped(totals.reduce((sum, job) => sum + job.droppedTargets, 0))}
          checked={withDropped}
          onChecked={(on) => setParams({ dropped: on ? "yes" : null })}
        />
      </div>
      <PartialResult warnings={missing} />
      {troubled.map(({ hostId, agentId, problems }) => (
        <Notice key={`${hostId} ${agentId}`} tone="bad" title={t.problem(hostId)}>
          {problems.map((problem) => (
            <div key={problem}>{problem}</div>
          ))}
        </Notice>
      ))}
      {moreTroubled}
      {shown.map((job) => (
        <JobCard key={job.name} {...job} />
      ))}
      {more}
      {found.length === 0 && (
        <Card>
          {totals.length === 0 ? (
            <EmptyState icon="hosts" title={t.none}>
              {t.noneDetail}
            </EmptyState>
          ) : (
            <EmptyState icon="search" title={t.noMatch} />
          )}
        </Card>
      )}
    </>
  );
}
