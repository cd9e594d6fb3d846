import { Code, ConnectError } from "@connectrpc/connect";
import { type AlertRule, type ListRuleGroupsResponse, RuleKind } from "@mon/proto";
import type { Command } from "commander";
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

/** Adds `alert rules`, `alert apply` and `alert remove`. */
export function addRules(alert: Command, choose: Choose): void {
  alert
    .command("rules")
    .summary("rules and their health")
    .description("Lists the rules of the whole cluster, with the broker that evaluates each.")
    .addHelpText("after", examples("monctl alert rules", "monctl alert rules --json"))
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => rulesView(await fetchGroups(context), context.now())),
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

function rulesView(answer: ListRuleGroupsResponse, nowMs: number): View {
  const all = answer.groups.flatMap((group) => group.rules.map((rule) => ({ group, rule })));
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
          { title: "HEALTH" },
        ],
        all.map(({ group, rule }) => [
          ...[rule.name, group.name, group.brokerId].map(printable),
          rule.evaluatedAtMs === 0n ? "not yet" : formatAge(Number(rule.evaluatedAtMs), nowMs),
          printable(healthText(rule)),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function healthText({ health, lastError }: AlertRule): string {
  return lastError === "" ? health : `${health}: ${lastError}`;
}
