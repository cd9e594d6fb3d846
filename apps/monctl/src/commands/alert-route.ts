import { create, toJson } from "@bufbuild/protobuf";
import {
  type ExplainRouteResponse,
  ExplainRouteResponseSchema,
  type MatchedRoute,
  MatchedRouteSchema,
  type RouteInhibition,
  type RouteStep,
} from "@mon/proto";
import type { Command } from "commander";
import { parseAlertSelector } from "../alert-matchers.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, instantHelp } from "../help.ts";
import { parseInstant } from "../instant.ts";
import { formatTable } from "../table.ts";
import { printable, quote } from "../text.ts";
import { formatDuration } from "../time.ts";
import type { View } from "../view.ts";
import { notesOf } from "./alert-lists.ts";

interface RouteOptions {
  readonly alertmanagerConfig?: string;
  readonly at?: string;
}

/** Adds `alert route`. */
export function addRoute(alert: Command, choose: Choose): void {
  alert
    .command("route <label...>")
    .summary("who would be notified about an alert, and why")
    .description(
      "Shows the receivers of an alert with these labels, the routes that were tested, and the time intervals, inhibitions and " +
        "silences that apply. It sends nothing. The first argument may be just the alert's name. The broker then adds the labels " +
        "of the active alerts that match, or else those of the rule.",
    )
    .option("--alertmanager-config <file>", "use this alertmanager.yml instead of asking a broker")
    .option("--at <time>", `the time for time intervals and silences (default: now): ${instantHelp}`)
    .addHelpText(
      "after",
      examples(
        "monctl alert route severity=critical team=db",
        "monctl alert route HostDown instance=db-7 --at 03:00",
        "monctl alert route team=web --alertmanager-config alertmanager.yml --json",
      ),
    )
    .action((args: string[], options: RouteOptions) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => routeView(await explain(context, labelsOf(args), options))),
      ),
    );
}

function labelsOf(args: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    parseAlertSelector(args).map(({ label, type, value }) => {
      if (type === "=") return [label, value];
      throw new MonctlError(
        "MONCTL_USAGE",
        `expected a label such as team=db, got ${quote(label + type + value)}`,
      );
    }),
  );
}

async function explain(
  context: Context,
  labels: Record<string, string>,
  { alertmanagerConfig, at }: RouteOptions,
): Promise<ExplainRouteResponse> {
  const atMs =
    at === undefined
      ? undefined
      : parseInstant(at, context.now(), "--at", (note) => context.output.note(note));
  if (alertmanagerConfig === undefined) {
    const { alerts, call } = await context.broker();
    return await alerts.explainRoute({ labels, completeLabels: true, atMs: BigInt(atMs ?? 0) }, call);
  }
  const { explainRouteInFile } = await import("../alert-engine.ts");
  return create(
    ExplainRouteResponseSchema,
    await explainRouteInFile(alertmanagerConfig, labels, atMs ?? context.now()),
  );
}

function routeView(response: ExplainRouteResponse): View {
  const { routes, steps, inhibitions, silenceIds, alertmanagers, labels } = response;
  const reasons = [
    `labels: ${labelsText(labels)}`,
    ...response.labelNotes,
    ...steps.map(stepText),
    ...inhibitions.map(inhibitionText),
    ...silenceIds.map((id) => `silence ${id}: mutes it`),
    ...alertmanagers.map((url) => `Alertmanager ${url}: gets it, and routes it itself`),
  ];
  const json = { alwaysEmitImplicit: true };
  return {
    document: Object(toJson(ExplainRouteResponseSchema, response, json)),
    rows: routes.map((route) => Object(toJson(MatchedRouteSchema, route, json))),
    ids: routes.map(({ receiver }) => receiver),
    notes: [...notesOf(response), ...(routes.length === 0 ? ["no route notifies about this alert"] : [])],
    table: ({ headers, style }) => {
      const table = formatTable(
        ["RECEIVER", "SENDS TO", "ROUTE", "GROUP BY", "WAIT", "INTERVAL", "REPEAT", "NOTIFIED"].map(
          (title) => ({ title }),
        ),
        routes.map((route) =>
          [
            route.receiver,
            route.integrations.map(({ name }) => name.slice(name.lastIndexOf("/") + 1)).join(",") || "-",
            route.path,
            route.groupBy.join(",") || "-",
            ...[route.groupWaitMs, route.groupIntervalMs, route.repeatIntervalMs].map(formatDuration),
            outcomeOf(route, response),
          ].map(printable),
        ),
        { headers, styleHeader: (line) => style("dim", line) },
      );
      return `${table}\n${reasons.map(printable).join("\n")}\n`;
    },
  };
}

function outcomeOf(
  { integrations, muteReason }: MatchedRoute,
  { inhibitions, silenceIds }: ExplainRouteResponse,
): string {
  if (integrations.length === 0) return "no: the receiver has no integration";
  if (inhibitions.some(({ inhibited }) => inhibited)) return "no: inhibited";
  if (silenceIds.length > 0) return "no: silenced";
  return muteReason === "" ? "yes" : `no: ${muteReason}`;
}

function stepText({ path, matchers, failedMatchers, continues }: RouteStep): string {
  if (failedMatchers.length > 0) return `${path}: skipped, because it needs ${failedMatchers.join(", ")}`;
  return `${path}: matches ${matchers.join(", ") || "all alerts"}${continues ? ", and continues" : ""}`;
}

function inhibitionText({ rule, inhibited, sourceLabels, sourceMatchers, equal }: RouteInhibition): string {
  if (inhibited) return `${rule}: inhibits it, because this alert fires: ${labelsText(sourceLabels)}`;
  const conditions = [...sourceMatchers, ...equal.map((name) => `the same ${name}`)];
  return `${rule}: would inhibit it while an alert fires with ${conditions.join(", ") || "any labels"}`;
}

function labelsText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");
}
