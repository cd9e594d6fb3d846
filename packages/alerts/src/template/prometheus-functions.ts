import { parseStrictDuration } from "../rules/duration.ts";
import { builtinFunctions, queryEscape } from "./builtin-functions.ts";
import { humanFunctions } from "./human.ts";
import { asList, asString, getter, typed, wrongType } from "./signature.ts";
import { stringFunctions, title } from "./string-functions.ts";
import { fail } from "./template-error.ts";
import { type Functions, isStruct, type Struct, type Value } from "./value.ts";

/** What the functions of a template need from its caller. */
export interface TemplateContext {
  /** Evaluates a query at the time of the evaluation. */
  readonly query: (query: string) => readonly Struct[];
  /** The URL at which users reach this server. */
  readonly externalUrl: string;
  /** The time of the evaluation, in milliseconds since the Unix epoch. */
  readonly nowMs: number;
}

/** Returns the functions of Prometheus's templates, including Go's own. */
export function prometheusFunctions({ query, externalUrl, nowMs }: TemplateContext): Functions {
  return {
    ...pureFunctions,
    query: typed([asString], query),
    now: getter(() => nowMs / 1_000),
    externalURL: getter(() => externalUrl),
    pathPrefix: getter(() => URL.parse(externalUrl)?.pathname.replace(/\/$/, "") ?? ""),
  };
}

const pureFunctions: Functions = {
  ...builtinFunctions,
  ...stringFunctions,
  ...humanFunctions,
  first: typed([asList], (samples) => samples[0] ?? fail("first() called on vector with no elements")),
  label: typed([asString, asSample], labelOf),
  strvalue: typed([asSample], (sample) => labelOf("__value__", sample)),
  value: typed([asSample], (sample) => sample.Value),
  args: (...values) => new Map(values.map((value, i) => [`arg${i}`, value])),
  sortByLabel: typed([asString, asList], sortByLabel),
  title: typed([asString], (text) => title(text, (rest) => rest)),
  graphLink: typed([asString], (query) => `/graph?g0.expr=${queryEscape(query)}&g0.tab=0`),
  tableLink: typed([asString], (query) => `/graph?g0.expr=${queryEscape(query)}&g0.tab=1`),
  urlQueryEscape: typed([asString], queryEscape),
  stripPort: typed([asString], (address) => splitPort(address)[0]),
  stripDomain: typed([asString], stripDomain),
  parseDuration: typed([asString], parseSeconds),
};

function asSample(value: Value): Struct {
  return isStruct(value) && value.Labels instanceof Map ? value : wrongType("a sample", value);
}

function labelOf(name: string, sample: Struct): string {
  return (sample.Labels as ReadonlyMap<string, string>).get(name) ?? "";
}

function sortByLabel(name: string, samples: readonly Value[]): Value {
  const keyed = samples.map((sample) => [labelOf(name, asSample(sample)), sample] as const);
  return keyed.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)).map(([, sample]) => sample);
}

function parseSeconds(text: string): number {
  const durationMs =
    parseStrictDuration(text.replace(/^-/, "")) ?? fail(`not a valid duration string: "${text}"`);
  return (text.startsWith("-") ? 0 - durationMs : durationMs) / 1_000;
}

/** Splits an address into host and port. Without a port, the whole address is the host. */
function splitPort(address: string): [host: string, port: string] {
  const [, bracketed, plain, port = ""] = /^(?:\[([^\]]*)\]|([^:[\]]*)):([^:]*)$/.exec(address) ?? [];
  return [bracketed ?? plain ?? address, port];
}

function stripDomain(address: string): string {
  const [host, port] = splitPort(address);
  const isIp = /^(?:[\da-f:]*:)?\d{1,3}(?:\.\d{1,3}){3}$|^[\da-f]*:[\da-f:]+$/i.test(host);
  if (isIp) return address;
  const [first = ""] = host.split(".");
  return port === "" ? first : `${first}:${port}`;
}
