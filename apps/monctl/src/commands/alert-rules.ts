import { Code, ConnectError } from "@connectrpc/connect";
import { type AlertRule, type ListRuleGroupsResponse, RuleKind } from "@mon/proto";
import { type Command, Option } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { problemsError } from "../errors.ts";
import { examples } from "../help.ts";
import { enumWord, jsonInteger } from "../json.ts";
import { readTextFile } from "../named-file.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge } from "../time.ts";
import type { View } from "../view.ts";
import { fetchGroups, notesOf } from "./alert-lists.ts";

type Cost = "samples" | "cpu";

/** Adds `alert rules`, `alert apply` and `alert remove`. */
export function addRules(alert: Command, choose: Choose): void {
  alert
    .command("rules")
    .summary("rules and their health")
    .description(
      "Lists the rules of the whole cluster, with the broker that evaluates each. SAMPLES and CPU are the cost of one evaluation.",
    )
    .addOption(
      new Option("--sort <by>", "list the rules with the highest cost first").choices(["samples", "cpu"]),
    )
    .addHelpText(
      "after",
      examples("monctl alert rules", "monctl alert rules --sort samples", "monctl alert rules --json"),
    )
    .action(({ sort }: { sort?: Cost }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => rulesView(await fetchGroups(context), context.now(), sort)),
      ),
    );
  alert
    .command("apply <name> <file>")
    .summary("apply a rule file to the cluster")
    .description(
      "Applies a rule file to all brokers under a name. It replaces any earlier file of that name.",
    )
    .addHelpText(
      "after",
      examples("monctl alert apply shop rules.yaml", "monctl alert apply shop rules.yaml --json"),
    )
    .action((name: string, file: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const text = await readTextFile(file, file);
          const { alerts, call } = await context.broker();
          await alerts.applyRules({ name, text }, call).catch((error: unknown) => {
            const isInvalid = error instanceof ConnectError && error.code === Code.InvalidArgument;
            throw isInvalid ? problemsError(error.rawMessage.split("\n"), error) : error;
          });
          return doneView(name, "applied");
        }),
      ),
    );
  alert
    .command("remove <name>")
    .summary("remove a rule file from the cluster")
    .description(
      "Removes a rule file that was added with `alert apply`. Exits 3 when there is none of this name.",
    )
    .addHelpText("after", examples("monctl alert remove shop", "monctl alert remove shop --json"))
    .action((name: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { alerts, call } = await context.broker();
          await alerts.removeRules({ name }, call);
          return doneView(name, "removed");
        }),
      ),
    );
}

function doneView(name: string, done: string): View {
  const document = { name, [done]: true };
  return { document, rows: [document], ids: [name], notes: [], table: () => `${done} ${printable(name)}\n` };
}

function rulesView(answer: ListRuleGroupsResponse, nowMs: number, sort: Cost | undefined): View {
  const all = answer.groups.flatMap((group) => group.rules.map((rule) => ({ group, rule })));
  const costOf = (rule: AlertRule): number => Number((sort === "cpu" ? rule.cpuMs : rule.samplesRead) ?? -1);
  if (sort !== undefined) all.sort((a, b) => costOf(b.rule) - costOf(a.rule));
  const rows = all.map(({ group, rule }) => ({
    file: group.file,
    group: group.name,
    brokerId: group.brokerId,
    name: rule.name,
    kind: enumWord(RuleKind, rule.kind),
    query: rule.query,
    health: rule.health,
    lastError: rule.lastError || null,
    evaluatedAtMs: jsonInteger(rule.evaluatedAtMs),
    samplesRead: rule.samplesRead === undefined ? null : jsonInteger(rule.samplesRead),
    cpuMs: rule.cpuMs ?? null,
    unmatchedSelectors: rule.unmatchedSelectors,
    ...(rule.changedBy !== "" && {
      changedBy: rule.changedBy,
      changedAtMs: jsonInteger(rule.changedAtMs),
    }),
  }));
  return {
    document: { rules: rows },
    rows,
    ids: rows.map(({ name }) => name),
    notes: [
      ...notesOf(answer),
      ...new Set(
        answer.groups
          .filter(({ changedBy }) => changedBy !== "")
          .map(({ file, changedBy, changedAtMs }) =>
            printable(
              `the file ${file} was last changed by ${changedBy}, ${formatAge(Number(changedAtMs), nowMs)}`,
            ),
          ),
      ),
      ...(rows.length === 0 ? ["no rules yet: brokers load them some seconds after their start"] : []),
    ],
    table: ({ headers, style }) =>
      formatTable(
        [
          { title: "RULE" },
          { title: "GROUP" },
          { title: "BROKER" },
          { title: "EVALUATED" },
          { title: "SAMPLES", align: "right" },
          { title: "CPU", align: "right" },
          { title: "HEALTH" },
        ],
        all.map(({ group, rule }) => [
          ...[rule.name, group.name, group.brokerId].map(printable),
          rule.evaluatedAtMs === 0n ? "not yet" : formatAge(Number(rule.evaluatedAtMs), nowMs),
          String(rule.samplesRead ?? "-"),
          rule.cpuMs === undefined ? "-" : `${rule.cpuMs.toFixed(1)}ms`,
          printable(healthText(rule)),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function healthText({ health, lastError, unmatchedSelectors }: AlertRule): string {
  const unmatched = unmatchedSelectors.map((selector) => `${selector} has never matched a series`);
  const details = [lastError, ...unmatched].filter(Boolean);
  return details.length === 0 ? health : `${health}: ${details.join("; ")}`;
}
