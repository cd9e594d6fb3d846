import { type Alert, AlertState, type ListRuleGroupsResponse } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, type Context, commonFormats, showOnce, showRepeatedly } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, watchOption } from "../help.ts";
import { enumWord, jsonInteger, jsonNumber } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatAge, formatInstant } from "../time.ts";
import type { View } from "../view.ts";

/** Adds `alert ls` and `alert show`. */
export function addAlertLists(alert: Command, choose: Choose): void {
  alert
    .command("ls")
    .summary("firing and pending alerts")
    .description("Lists the alerts of the whole cluster, with firing ones first.")
    .option("--firing", "only firing alerts")
    .addOption(watchOption())
    .addHelpText(
      "after",
      examples("monctl alert ls", "monctl alert ls --firing --watch", "monctl alert ls --json"),
    )
    .action(({ firing = false, watch }: { firing?: boolean; watch?: string }) =>
      choose(commonFormats, async (context) => {
        const fetch = async (): Promise<View> =>
          alertsView(await fetchGroups(context), firing, context.now());
        return watch === undefined
          ? await showOnce(context, fetch)
          : await showRepeatedly(context, watch, fetch);
      }),
    );
  alert
    .command("show <name>")
    .summary("the alerts of one rule, with all labels and annotations")
    .description("Shows the alerts of the rules with the given name. Exits 3 when there is no such rule.")
    .addHelpText("after", examples("monctl alert show HostDown", "monctl alert show HostDown --json"))
    .action((name: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const answer = await fetchGroups(context);
          const isMeant =
            answer.groups.some(({ rules }) => rules.some((rule) => rule.name === name)) ||
            answer.postedAlerts.some(({ labels }) => labels.alertname === name);
          if (!isMeant)
            throw new MonctlError("MONCTL_NOT_FOUND", `there is no rule ${name}`, {
              hint: "list them with: monctl alert rules",
            });
          return detailsView(answer, name);
        }),
      ),
    );
}

/** Fetches the rule groups of all brokers. */
export async function fetchGroups(context: Context): Promise<ListRuleGroupsResponse> {
  const { alerts, call } = await context.broker();
  return await alerts.listRuleGroups({}, call);
}

/** Returns notes on the brokers that did not respond, and on problems with rules. */
export function notesOf({
  missingBrokerIds,
  missing = [],
  problems,
}: Pick<ListRuleGroupsResponse, "missingBrokerIds" | "problems"> & {
  readonly missing?: readonly string[];
}): string[] {
  const absent = missingBrokerIds.map(
    (id) => `broker ${printable(id)} does not answer, and its alerts are missing`,
  );
  return [...absent, ...[...missing, ...problems].map(printable)];
}

function activeAlerts({ groups, postedAlerts }: ListRuleGroupsResponse): Alert[] {
  return groups
    .flatMap(({ rules }) => rules.flatMap(({ alerts }) => alerts))
    .concat(postedAlerts)
    .filter(({ state }) => state !== AlertState.RESOLVED)
    .sort((a, b) => b.state - a.state || Number(a.activeAtMs - b.activeAtMs));
}

function documentOf(alert: Alert): Readonly<Record<string, unknown>> {
  const { labels, annotations, state, value, silenced, inhibited, fingerprint, acknowledgement } = alert;
  return {
    labels,
    annotations,
    fingerprint,
    silenced,
    inhibited,
    ...(alert.posted && { posted: true, generatorUrl: alert.generatorUrl }),
    acknowledgement:
      acknowledgement === undefined
        ? null
        : {
            createdBy: acknowledgement.createdBy,
            changedBy: acknowledgement.changedBy || null,
            createdAtMs: jsonInteger(acknowledgement.createdAtMs),
            comment: acknowledgement.comment,
          },
    state: enumWord(AlertState, state),
    value: jsonNumber(value),
    activeAtMs: jsonInteger(alert.activeAtMs),
    firedAtMs: alert.firedAtMs === 0n ? null : jsonInteger(alert.firedAtMs),
  };
}

function alertsView(answer: ListRuleGroupsResponse, firingOnly: boolean, nowMs: number): View {
  const shown = activeAlerts(answer).filter(({ state }) => !firingOnly || state === AlertState.FIRING);
  return alertTableView(shown, notesOf(answer), nowMs);
}

/** Shows alerts as `alert ls` does. */
export function alertTableView(shown: readonly Alert[], notes: readonly string[], nowMs: number): View {
  const rows = shown.map(documentOf);
  return {
    document: { alerts: rows },
    rows,
    ids: shown.map(({ labels }) => labels.alertname ?? ""),
    notes: [...notes, ...(shown.length === 0 ? ["no alerts"] : [])],
    table: ({ headers, style }) =>
      formatTable(
        [{ title: "STATE" }, { title: "ALERT" }, { title: "SINCE" }, { title: "SUMMARY" }],
        shown.map((alert) => [
          stateText(alert),
          printable(alert.labels.alertname ?? ""),
          formatAge(Number(alert.activeAtMs), nowMs),
          printable(alert.annotations.summary || labelsText(alert)),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function stateText({ state, silenced, inhibited, acknowledgement }: Alert): string {
  const marks = [silenced && "silenced", inhibited && "inhibited", acknowledgement && "acknowledged"].filter(
    Boolean,
  );
  return enumWord(AlertState, state) + (marks.length === 0 ? "" : ` (${marks.join(", ")})`);
}

function acknowledgementLines({ acknowledgement }: Alert): [string, string][] {
  if (acknowledgement === undefined) return [];
  const { createdAtMs, createdBy, comment } = acknowledgement;
  return [
    ["acknowledged", `${formatInstant(Number(createdAtMs))} by ${createdBy}${comment && `: ${comment}`}`],
  ];
}

function labelsText({ labels }: Alert): string {
  return Object.entries(labels)
    .filter(([name]) => name !== "alertname")
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");
}

function detailsView(answer: ListRuleGroupsResponse, name: string): View {
  const shown = activeAlerts(answer).filter(({ labels }) => labels.alertname === name);
  const rows = shown.map(documentOf);
  return {
    document: { alerts: rows },
    rows,
    ids: shown.map(labelsText),
    notes: [...notesOf(answer), ...(shown.length === 0 ? [`no alerts of ${printable(name)}`] : [])],
    table: () =>
      shown
        .map((alert) => {
          const lines: [string, string][] = [
            ["state", stateText(alert)],
            ["since", formatInstant(Number(alert.activeAtMs))],
            ...acknowledgementLines(alert),
            alert.posted
              ? ["posted by", alert.generatorUrl || "another program"]
              : ["value", String(alert.value)],
            ...Object.entries(alert.labels),
            ...Object.entries(alert.annotations),
          ];
          return formatTable(
            [{ title: "" }, { title: "" }],
            lines.map(([key, text]) => [printable(key), printable(text)]),
            { headers: false },
          );
        })
        .join("\n"),
  };
}
