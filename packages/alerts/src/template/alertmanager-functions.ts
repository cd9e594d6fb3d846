import { Duration } from "./duration.ts";
import { parseTemplate } from "./parse.ts";
import { prometheusFunctions } from "./prometheus-functions.ts";
import { asAny, asList, asString, asStrings, getter, typed } from "./signature.ts";
import { title } from "./string-functions.ts";
import type { ParsedTemplate } from "./syntax.ts";
import { fail } from "./template-error.ts";
import { asTime, Time } from "./time.ts";
import { TimeZone } from "./time-zone.ts";
import { type Functions, NamedValue, sortedEntries, type Value } from "./value.ts";

/**
 * Returns the functions of Alertmanager's templates. Prometheus's functions, such as `humanize`, are available too; where both have a
 * name, Alertmanager's function wins.
 */
export function alertmanagerFunctions(
  externalUrl: string,
  nowMs: number,
  routeLabel: (name: string) => string = () => "",
): Functions {
  const now = Time.fromMs(nowMs);
  return {
    ...prometheusFunctions({ query: () => [], externalUrl, nowMs }),
    ...pureFunctions,
    routeLabels: typed([asString], (name) => routeLabel(name)),
    now: getter(() => now.in(TimeZone.load("Local"))),
    since: typed([asTime], (time) => new Duration(now.unixNs - time.unixNs)),
  };
}

let functionNames: ReadonlySet<string> | undefined;

/** Parses a template that may call {@link alertmanagerFunctions}. @throws {TemplateError} */
export function parseNotificationTemplate(text: string): ParsedTemplate {
  functionNames ??= new Set(Object.keys(alertmanagerFunctions("", 0)));
  return parseTemplate(text, functionNames, []);
}

const pureFunctions: Functions = {
  title: typed([asString], (text) => title(text, (rest) => rest.toLowerCase())),
  trimSpace: typed([asString], (text) => text.trim()),
  join: typed([asString, asStrings], (separator, texts) => texts.join(separator)),
  safeUrl: typed([asString], (text) => text),
  urlUnescape: typed([asString], queryUnescape),
  stringSlice: (...values) => asStrings(values),
  date: typed([asString, asTime], (layout, time) => time.format(layout)),
  tz: typed([asString, asTime], (name, time) => time.in(TimeZone.load(name))),
  toDate: typed([asString, asString], (layout, text) => Time.parse(text, layout) ?? Time.zero),
  mustToDate: typed(
    [asString, asString],
    (layout, text) => Time.parse(text, layout) ?? fail(`cannot parse "${text}" as "${layout}"`),
  ),
  toJson: typed([asAny], (value) => JSON.stringify(plain(value))),
  base64encode: typed([asString], (text) =>
    Buffer.from(text).toString("base64").replaceAll("+", "-").replaceAll("/", "_"),
  ),
  base64decode: typed([asString], (text) =>
    text.length % 4 === 0 && /^[\w-]*={0,2}$/.test(text)
      ? Buffer.from(text, "base64url").toString()
      : fail("illegal base64 data"),
  ),
  list: (...values) => values,
  append: (list, ...values) => [...asList(list), ...values],
  dict,
};

function queryUnescape(text: string): string {
  if (/%(?![\da-f]{2})/i.test(text)) fail(`invalid URL escape in "${text}"`);
  return text
    .replaceAll("+", " ")
    .replaceAll(/(?:%..)+/g, (bytes) => Buffer.from(bytes.replaceAll("%", ""), "hex").toString());
}

function dict(...values: Value[]): Value {
  if (values.length % 2 !== 0) fail("dict requires an even number of arguments");
  const map = new Map<string, Value>();
  for (let i = 0; i < values.length; i += 2) map.set(asString(values[i]), values[i + 1]);
  return map;
}

/** Converts a value to what `JSON.stringify` can encode. */
function plain(value: Value): unknown {
  if (value instanceof NamedValue) return plain(value.json);
  if (typeof value === "bigint") return Number(value);
  if (typeof value !== "object") return value ?? null;
  if (Array.isArray(value)) return value.map(plain);
  const entries: [string, Value][] = value instanceof Map ? sortedEntries(value) : Object.entries(value);
  return Object.fromEntries(entries.map(([key, member]) => [key, plain(member)]));
}
