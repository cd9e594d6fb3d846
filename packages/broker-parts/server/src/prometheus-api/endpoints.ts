import { nextQueryTurn } from "@mon/base/node";
import { type Expression, format, parse, type QueryRange } from "@mon/promql";
import { explain, hostLabels, hostMatchers, typeOf } from "@mon/promql/internal";
import { ApiError, HostSeriesSource, parseSelectors } from "@mon/query-node";
import type { HostSeries, Label, Matcher, MetricEntry, SeriesSelector, TimeRange } from "@mon/store";
import type { MemoryAccount } from "@mon/store/internal";
import { checksumPart, noInstance, partLabel, wholeSeriesOf } from "@mon/store/internal";
import { countSeries, tsdbStatus } from "../usage/tsdb-status.ts";
import { type Answer, type Call, type Endpoint, truncated } from "./endpoint.ts";
import { describedAmong, metadataText } from "./metadata-answer.ts";
import { type Parameters, timeMsMax } from "./parameters.ts";
import { parseTree } from "./parse-tree.ts";
import { answerQuery } from "./query-endpoint.ts";

/** Maximum number of points per series in a range query, as in Prometheus. */
const valuesPerSeriesMax = 11_000;

/** The number of series listed before yielding to the event loop. */
const seriesPerTurn = 1_000;

/** The longest list of `status/tsdb`, as in Prometheus. */
const tsdbLimitMax = 10_000;

/** Selects float series, and the one part that stands for each native histogram. */
const onlyListed: Matcher = { label: partLabel, type: "=~", value: `|${checksumPart}` };

/** The approximate memory of an entry of a set or a map with its strings, without their text. */
const entryBytes = 96;

/** Values that count against the memory of queries, with their copy in the response. */
class HeldValues extends Set<string> {
  readonly #memory: MemoryAccount;

  constructor(memory: MemoryAccount) {
    super();
    this.#memory = memory;
  }

  override add(value: string): this {
    const { size } = this;
    if (super.add(value).size > size) this.#memory.hold(entryBytes + 2 * value.length);
    return this;
  }
}

/** What each endpoint does, by the name of its route. */
export const endpoints: Readonly<Record<Endpoint, (call: Call) => Promise<Answer>>> = {
  query: (call) => answerQuery(call, call.parameters.time("time", call.deps.clock.now())),

  queryRange: (call) => answerQuery(call, rangeOf(call.parameters)),

  /** mon stores no exemplars. Grafana asks for them with every panel that has them enabled. */
  async queryExemplars({ parameters }) {
    if (parameters.time("end", timeMsMax) < parameters.time("start", -timeMsMax))
      throw new ApiError("bad_data", `invalid parameter "end": end timestamp must not be before start time`);
    parse(parameters.text("query"));
    return { data: "[]" };
  },

  async series(call) {
    if (call.parameters.texts("match[]").length === 0)
      throw new ApiError("bad_data", "no match[] parameter provided");
    const limit = call.parameters.limit();
    const found = new Map<string, string>();
    const memory = call.attempt.query.newMeter();
    await visitHosts(call, ({ hostId, series }) => {
      for (const one of series) {
        const labels = hostLabels(hostId, one);
        if (found.has(labels.key)) continue;
        // The labels are held as a key, as JSON, and in the response.
        memory.hold(entryBytes + 3 * labels.key.length);
        found.set(labels.key, labels.toJsonText());
      }
      return found.size <= limit;
    });
    const texts = [...found.values()];
    return {
      data: `[${texts.slice(0, limit).join(",")}]`,
      ...(texts.length > limit && { warnings: [truncated] }),
    };
  },

  async labels(call) {
    const names = new Set<string>();
    for await (const { labelNames } of eachMetric(call, "", { isForLabelNames: true })) {
      for (const name of ["__name__", "instance", ...labelNames]) names.add(name);
    }
    names.delete(partLabel);
    return listAnswer(names, call);
  },

  async labelValues(call) {
    const label = unescapedName(call.key);
    const values = new HeldValues(call.attempt.query.newMeter());
    const isIndexed = await (label === "instance"
      ? addInstances(call, values)
      : addIndexed(call, label, values));
    if (!isIndexed) await addListed(call, label, values);
    values.delete("");
    return listAnswer(values, call);
  },

  async metadata(call) {
    const { deps, parameters, signal } = call;
    const request = {
      metric: parameters.text("metric"),
      limit: parameters.integer("limit", -1),
      limitPerMetric: parameters.integer("limit_per_metric", -1),
    };
    const stored: MetricEntry[] = [];
    for await (const entry of eachMetric(call, request.metric, { isApproximate: true })) stored.push(entry);
    const described = (await deps.descriptions?.read(signal)) ?? new Map();
    const isSelective = parameters.texts("match[]").length > 0;
    return {
      data: metadataText(isSelective ? describedAmong(described, stored) : described, stored, request),
    };
  },

  async formatQuery({ parameters }) {
    return { data: JSON.stringify(format(parse(parameters.text("query")))) };
  },

  async parseQuery({ parameters }) {
    const isVector = (expression: Expression): boolean => typeOf(expression) === "vector";
    return { data: JSON.stringify(parseTree(parse(parameters.text("query")), isVector)) };
  },

  /** This endpoint is not in Prometheus. It takes the parameters of `query`, or those of `query_range` if there is a step. */
  async explain({ deps, parameters, signal, missing }) {
    const timeMs = parameters.time("time", deps.clock.now());
    const range =
      parameters.text("step") === "" ? { startMs: timeMs, endMs: timeMs, stepMs: 1 } : rangeOf(parameters);
    const view = deps.source.view();
    const reads = await explain(
      new HostSeriesSource(view, nextQueryTurn, missing),
      parameters.text("query"),
      range,
      { signal },
    );
    for (const reason of view.missing) missing.add(reason);
    const entries = reads.map(({ selector, afterMs, untilMs, series, samples, examples = [] }) => ({
      selector,
      after: afterMs / 1_000,
      until: untilMs / 1_000,
      series,
      samples,
      examples: examples.map((labels) => Object.fromEntries(labels)),
    }));
    return { data: JSON.stringify(entries) };
  },

  /** Takes the parameters of Prometheus and those of VictoriaMetrics. */
  async tsdbStatus({ deps, parameters, attempt, signal, missing }) {
    const limit = parameters.integer("limit", parameters.integer("topN", 10));
    if (limit < 1 || limit > tsdbLimitMax)
      throw new ApiError(
        "bad_data",
        `invalid parameter "limit": expected a number from 1 to ${tsdbLimitMax}, got ${limit}`,
      );
    const nowMs = Math.round(deps.clock.now());
    const range = dayOf(parameters);
    const view = deps.source.view();
    const selectors = parseSelectors(parameters.texts("match[]"));
    const counts = await countSeries(view, {
      selectors,
      range,
      nowMs,
      signal,
      memory: attempt.query.newMeter(),
    });
    for (const reason of view.missing) missing.add(reason);
    const { startMs, endMs } = range ?? {
      startMs: nowMs - (deps.longestRetentionMs?.() ?? nowMs),
      endMs: nowMs,
    };
    const focusLabel = parameters.text("focusLabel");
    return {
      data: JSON.stringify(tsdbStatus(counts, { limit, focusLabel, minTime: startMs, maxTime: endMs })),
    };
  },

  async buildInfo({ deps: { version } }) {
    // Grafana chooses its features by this version, so it is a Prometheus version and not mon's.
    const info = {
      version: "2.42.0",
      revision: `mon ${version}`,
      branch: "",
      buildUser: "",
      buildDate: "",
      goVersion: "",
    };
    return { data: JSON.stringify(info) };
  },
};

/** Undoes the escaping by which clients put any name into a path: `U__http_2e_method` is `http.method`. An invalid one stays. */
function unescapedName(name: string): string {
  if (!/^U__(?:[^_]|__|_(?:[\da-fA-F]{1,5}|10[\da-fA-F]{4})_)*$/.test(name)) return name;
  return name
    .slice("U__".length)
    .replace(/_([\da-f]*)_/gi, (_, hex: string) =>
      hex === "" ? "_" : String.fromCodePoint(Number.parseInt(hex, 16)),
    );
}

/** The day in UTC that the parameter `date` names. As in VictoriaMetrics, `0` means all days. */
function dayOf(parameters: Parameters): TimeRange | undefined {
  const date = parameters.text("date");
  if (date === "" || date === "0") return undefined;
  const startMs = /^\d{4}-\d\d-\d\d$/.test(date) ? Date.parse(date) : Number.NaN;
  if (!Number.isNaN(startMs)) return { startMs, endMs: startMs + 86_399_999 };
  throw new ApiError(
    "bad_data",
    `invalid parameter "date": expected a day such as 2026-01-31, got "${date}"`,
  );
}

function rangeOf(parameters: Parameters): QueryRange {
  const range = {
    startMs: parameters.time("start"),
    endMs: parameters.time("end"),
    stepMs: parameters.duration("step"),
  };
  assertRange(range);
  return range;
}

/** @throws {ApiError} for a range that ends before it starts, or has too many steps */
export function assertRange(range: QueryRange): void {
  if (range.endMs < range.startMs) {
    throw new ApiError("bad_data", `invalid parameter "end": end timestamp must not be before start time`);
  }
  if ((range.endMs - range.startMs) / range.stepMs > valuesPerSeriesMax) {
    throw new ApiError(
      "bad_data",
      "exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)",
    );
  }
}

function listAnswer(values: ReadonlySet<string>, { parameters }: Call): Answer {
  const limit = parameters.limit();
  return {
    data: JSON.stringify([...values].sort().slice(0, limit)),
    ...(values.size > limit && { warnings: [truncated] }),
  };
}

/** Returns the store selectors for the `match[]` parameters. Without any, all series are selected. */
function selectorsOf({ parameters, signal }: Call) {
  const range = {
    startMs: parameters.time("start", 0),
    endMs: parameters.time("end", Number.MAX_SAFE_INTEGER),
  };
  const isWhole = parameters.text("start") === "" && parameters.text("end") === "";
  const chosen = parameters.texts("match[]").map((text) => {
    const expression = parse(text);
    if (expression.kind === "vectorSelector") return expression.matchers;
    throw new ApiError(
      "bad_data",
      `invalid parameter "match[]": expected a selector such as up{job="api"}, got ${text}`,
    );
  });
  return (chosen.length === 0 ? [[]] : chosen)
    .flatMap(hostMatchers)
    .map((matchers) => ({ matchers, signal, ...(!isWhole && { range, checksRange: true }) }));
}

function isInstance({ name }: Label): boolean {
  return name === "instance";
}

/** Adds the values of `instance` without listing series. @returns false if the store cannot find them that way */
async function addInstances(call: Call, values: Set<string>): Promise<boolean> {
  const view = call.deps.source.view();
  for (const selector of selectorsOf(call)) {
    const targets = await view.targets(selector);
    if (targets === undefined) return false;
    for (const { hostId, labels } of targets) values.add(labels.find(isInstance)?.value || hostId);
    values.delete(noInstance);
  }
  for (const reason of view.missing) call.missing.add(reason);
  return true;
}

/** Adds the values of a stored label without listing series. @returns false if the store cannot find them that way */
async function addIndexed(call: Call, label: string, values: Set<string>): Promise<boolean> {
  if (label === partLabel) return false;
  const view = call.deps.source.view();
  // A member without an index lists the series, and these matchers keep that list short.
  const narrowing = label === "__name__" ? [] : [having(label), onlyListed];
  for (const { matchers, ...selector } of selectorsOf(call)) {
    const found = await view.labelValues(label, { ...selector, matchers: [...matchers, ...narrowing] });
    if (found === undefined) return false;
    for (const value of found) values.add(value);
  }
  for (const reason of view.missing) call.missing.add(reason);
  return true;
}

/** Adds the values of a label from the list of the metrics or of the series. */
async function addListed(call: Call, label: string, values: Set<string>): Promise<void> {
  if (label === "__name__") {
    for await (const { name } of eachMetric(call, "", { isApproximate: true })) values.add(name);
    return;
  }
  const visit = ({ hostId, series }: HostSeries): boolean => {
    for (const one of series) values.add(hostLabels(hostId, one).get(label));
    return true;
  };
  await visitHosts(call, visit, label === "instance" ? [] : [having(label)]);
}

function having(label: string): Matcher {
  return { label, type: "!=", value: "" };
}

/**
 * Visits the selected series, host by host.
 *
 * @param visit - returns whether to continue
 * @param further - matchers that the series must also meet
 */
async function visitHosts(
  call: Call,
  visit: (host: HostSeries) => boolean,
  further: readonly Matcher[] = [],
): Promise<void> {
  const view = call.deps.source.view();
  let seriesInTurn = 0;
  for (const selector of selectorsOf(call)) {
    const matchers = [...selector.matchers, ...further];
    for await (const host of view.series({ ...selector, matchers, memory: call.attempt.query.meter })) {
      if (!visit({ ...host, series: wholeSeriesOf(host.series) })) return;
      seriesInTurn += host.series.length;
      if (seriesInTurn < seriesPerTurn) continue;
      seriesInTurn = 0;
      await nextQueryTurn(call.signal);
    }
  }
  for (const reason of view.missing) call.missing.add(reason);
}

/**
 * Yields the selected metrics.
 *
 * @param name - restricts them to one metric, unless it is empty
 */
async function* eachMetric(
  call: Call,
  name = "",
  hints: Pick<SeriesSelector, "isForLabelNames" | "isApproximate"> = {},
) {
  const named: Matcher[] = name === "" ? [] : [{ label: "__name__", type: "=", value: name }];
  const view = call.deps.source.view();
  for (const selector of selectorsOf(call))
    yield* await view.metrics({ ...selector, ...hints, matchers: [...selector.matchers, ...named] });
  for (const reason of view.missing) call.missing.add(reason);
}
