import { type ListTargetsResponse, TargetState } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { enumWord } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatInstant } from "../time.ts";
import { counted } from "../units.ts";
import type { View } from "../view.ts";

const columns = ["JOB", "INSTANCE", "STATE", "AGENT", "LAST SCRAPE", "ERROR"].map((title) => ({ title }));

/** Adds `targets`. */
export function addTargets(program: Command, choose: Choose): void {
  const targets = program
    .command("targets")
    .summary("list the scrape targets and their agents")
    .description("Lists the targets of all agents, those with an error first. -q prints their URLs.")
    .option("--job <name>", "only those of this job")
    .addHelpText("after", examples("monctl targets", "monctl targets --job node --json | jq .targets"))
    .action(({ job = "" }: { job?: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          return listView(await broker.targets.listTargets({ job, omitDropped: true }, broker.call));
        }),
      ),
    );
  targets
    .command("forget")
    .summary("forget the targets of a scrape group's stopped agents")
    .description(
      "Forgets the targets that no running agent of a scrape group has, which ends the alert MonTargetsUnscraped. Their machines " +
        "then count as down, unless they report in another way or were removed with monctl hosts remove.",
    )
    .argument("<group>", "the agents' --scrape-group")
    .addHelpText("after", examples("monctl targets forget main"))
    .action((group: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          const { targets: forgotten } = await broker.scrapeGroups.forgetTargets({ group }, broker.call);
          const document = { group, forgotten };
          const text = `forgot ${counted(forgotten, "target")} of scrape group ${group}\n`;
          return { document, rows: [document], ids: [group], notes: [], table: () => text };
        }),
      ),
    );
}

function listView({ agents, missing }: ListTargetsResponse): View {
  const targets = agents
    .flatMap(({ hostId, scrapeGroup, targets: own }) =>
      own.map(({ job, url, labels, state, lastError, scrapedAtMs, sharedId }) => ({
        job,
        instance: labels.instance ?? "",
        url,
        labels,
        state: state === TargetState.UNSPECIFIED ? "unknown" : enumWord(TargetState, state),
        agent: hostId,
        scrapeGroup: sharedId === "" ? "" : scrapeGroup,
        scrapedAtMs: scrapedAtMs === 0n ? null : Number(scrapedAtMs),
        lastError,
      })),
    )
    .sort(
      (a, b) =>
        Number(a.lastError === "") - Number(b.lastError === "") ||
        a.job.localeCompare(b.job) ||
        a.instance.localeCompare(b.instance),
    );
  const problems = agents.flatMap((agent) => agent.problems.map((text) => `agent ${agent.hostId}: ${text}`));
  const cells = targets.map(({ job, instance, state, agent, scrapedAtMs, lastError }) => {
    const last = scrapedAtMs === null ? "" : formatInstant(scrapedAtMs - (scrapedAtMs % 1_000));
    return [job, instance, state, agent, last, lastError].map((cell) => printable(cell) || "-");
  });
  return {
    document: { targets, problems, partial: missing.length > 0, missing },
    rows: targets,
    ids: targets.map(({ url }) => printable(url)),
    notes: [...missing, ...problems, ...(targets.length === 0 ? ["no targets"] : [])].map((note) =>
      printable(note),
    ),
    table: ({ headers, style }) =>
      targets.length === 0
        ? ""
        : formatTable(columns, cells, { headers, styleHeader: (line) => style("dim", line) }),
  };
}
