import { InvalidInputError } from "@mon/base/internal";
import type { ConfigSection } from "@mon/config-file/internal";
import { allLabels, groupingDefaults } from "../notify/grouping.ts";
import { parseNotificationTemplate } from "../template/alertmanager-functions.ts";
import type { ParsedTemplate } from "../template/syntax.ts";
import { TemplateError } from "../template/template-error.ts";
import { matcherText, readMatchers } from "./matchers.ts";
import type { Route } from "./route.ts";
import type { TimeInterval } from "./time-intervals.ts";

/** What routes can refer to by name. */
interface Definitions {
  readonly receivers: ReadonlySet<string>;
  readonly intervals: ReadonlyMap<string, TimeInterval>;
}

/** Ends the recursion for a route that contains itself through a YAML alias. */
const depthMax = 64;

/** Reads the routing tree of a file. */
export function readRouteTree(root: ConfigSection, definitions: Definitions): Route {
  if (!root.has("route")) throw root.error("route", "the file needs a route with a receiver");
  const section = root.section("route");
  const route = readRoute(section, definitions, []);
  if (route.matchers.length > 0)
    throw root.error("route", "the root route must match all alerts; move its matchers to a route below it");
  if (route.muteIntervals.length + route.activeIntervals.length > 0)
    throw root.error("route", "the root route cannot have time intervals; move them to a route below it");
  if (route.continues) throw section.error("continue", "the root route cannot continue; remove the field");
  return route;
}

function readRoute(
  section: ConfigSection,
  definitions: Definitions,
  ancestors: readonly Omit<Route, "routes">[],
): Route {
  if (ancestors.length > depthMax)
    throw new InvalidInputError(`route: routes are nested more than ${depthMax} deep`);
  const parent = ancestors.at(-1);
  const inherited = parent ?? { ...groupingDefaults, groupBy: [] };
  const receiver = section.string("receiver") || parent?.receiver;
  if (receiver === undefined) throw section.error("receiver", "the root route needs a receiver");
  if (!definitions.receivers.has(receiver))
    throw section.error("receiver", `there is no receiver "${receiver}"; add it to receivers`);
  const intervalsOf = (field: string): TimeInterval[] =>
    section.strings(field).map((name) => {
      const interval = definitions.intervals.get(name);
      if (interval !== undefined) return interval;
      throw section.error(field, `there is no time interval "${name}"; add it to time_intervals`);
    });
  const matchers = readMatchers(section, "");
  const own = {
    path: section.path,
    key: `${parent === undefined ? "" : `${parent.key}/`}{${matchers.map(matcherText).join(",")}}`,
    receiver,
    matchers,
    continues: section.boolean("continue", false),
    groupBy: readGroupBy(section) ?? inherited.groupBy,
    groupWaitMs: section.durationMs("group_wait") ?? (section.has("group_wait") ? 0 : inherited.groupWaitMs),
    groupIntervalMs: readInterval(section, "group_interval") ?? inherited.groupIntervalMs,
    repeatIntervalMs: readInterval(section, "repeat_interval") ?? inherited.repeatIntervalMs,
    isPeriodic: true,
    labels: new Map([...(parent?.labels ?? []), ...readLabels(section)]),
    // Time intervals are not inherited.
    muteIntervals: intervalsOf("mute_time_intervals"),
    activeIntervals: intervalsOf("active_time_intervals"),
  };
  const children = section.sections("routes");
  section.refuseUnread();
  return { ...own, routes: children.map((child) => readRoute(child, definitions, [...ancestors, own])) };
}

function readLabels(section: ConfigSection): Map<string, ParsedTemplate> {
  const labels = new Map<string, ParsedTemplate>();
  for (const [name, text] of section.stringMap("labels")) {
    try {
      labels.set(name, parseNotificationTemplate(text));
    } catch (error) {
      if (!(error instanceof TemplateError)) throw error;
      section.note(
        "warning",
        `labels.${name}`,
        `the template is invalid, so it is ignored: ${error.message}`,
      );
    }
  }
  return labels;
}

function readGroupBy(section: ConfigSection): string[] | undefined {
  const names = section.strings("group_by");
  if (names.includes("")) throw section.error("group_by", "a label name is empty");
  const labels = names.filter((name) => name !== allLabels);
  const repeated = labels.find((name, i) => labels.indexOf(name) < i);
  if (repeated !== undefined) throw section.error("group_by", `the label ${repeated} is listed twice`);
  if (labels.length > 0 && labels.length < names.length)
    throw section.error("group_by", `"${allLabels}" stands for all labels; remove it or the other names`);
  return section.has("group_by") ? names : undefined;
}

function readInterval(section: ConfigSection, field: string): number | undefined {
  const ms = section.durationMs(field);
  if (ms === undefined && section.has(field)) throw section.error(field, "expected a duration above 0");
  return ms;
}
