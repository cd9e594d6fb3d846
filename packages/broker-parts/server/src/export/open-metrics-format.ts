import type { MetricMetadata } from "@mon/intake";
import { Labels } from "@mon/promql";
import { formatNumber } from "@mon/promql/internal";
import type { Series } from "@mon/store";
import { escapedText, metricNameText, seriesText } from "../prometheus-api/exposition.ts";
import type { ExportedSeries } from "./export-reader.ts";
import {
  bitsAt,
  type Descriptions,
  defaultNanBits,
  descriptionOf,
  type Format,
  histogramTextsOf,
  kindNames,
  piecesOf,
  samplesPerPieceWith,
  staleBits,
  timestampFormatter,
} from "./format.ts";

/** OpenMetrics names these families without the suffix that their samples must have. */
const suffixes: Readonly<Record<string, string>> = { counter: "_total", info: "_info" };

/**
 * Writes OpenMetrics text with timestamps. Each section is sorted by family.
 *
 * The format has no stale markers or native histograms, only one NaN, and no comments. These are therefore written as notes: `HELP`
 * lines of families without samples, which other readers ignore. `mon_stale_N` gives the series and timestamp of a stale marker,
 * `mon_histogram_N` gives those of a histogram and its JSON, and `mon_nan_N` gives the bits of the NaNs that follow.
 */
export class OpenMetricsFormat implements Format {
  readonly mergesHosts = true;
  readonly head = "";
  readonly tail = "# EOF\n";
  readonly #descriptions: Descriptions;
  readonly #declared = new Set<string>();
  readonly #timestampTexts = timestampFormatter(secondsText);
  #nanBits = defaultNanBits;
  #notes = 0;

  constructor(descriptions: Descriptions) {
    this.#descriptions = descriptions;
  }

  *write(section: readonly ExportedSeries[]): Generator<string> {
    const families = Map.groupBy(
      section,
      ({ series }) => descriptionOf(this.#descriptions, series.name)?.name ?? series.name,
    );
    for (const name of [...families.keys()].sort()) {
      const members = families.get(name)!.sort((a, b) => Labels.compare(a.labels, b.labels));
      // A note would end the family, so the note for its first NaN is written before it. Usually all its NaNs have the same
      // bits.
      for (const { bits } of nansOf(members)) {
        if (bits === staleBits) continue;
        yield this.#nanNote(bits);
        break;
      }
      if (!this.#declared.has(name)) yield declarationOf(this.#familyOf(members[0]!.series));
      this.#declared.add(name);
      for (const one of members) yield* this.#samples(one);
      for (const { one, index, bits } of nansOf(members))
        if (bits === staleBits)
          yield this.#note("stale", `${textOf(one)} ${secondsText(one.timestampsMs[index]!)}`);
      for (const one of members)
        for (const [timestampMs, json] of histogramTextsOf(one))
          yield this.#note("histogram", `${textOf(one)} ${secondsText(timestampMs)} ${json}`);
    }
  }

  *#samples(one: ExportedSeries): Generator<string> {
    const series = textOf(one);
    for (const { timestampsMs, values } of piecesOf(one, samplesPerPieceWith(series))) {
      const times = this.#timestampTexts(timestampsMs);
      let text = "";
      for (let i = 0; i < values.length; i++) {
        const bits = Number.isNaN(values[i]) ? bitsAt(values, i) : undefined;
        if (bits === staleBits) continue;
        if (bits !== undefined) text += this.#nanNote(bits);
        text += `${series} ${formatNumber(values[i]!)} ${times[i]}\n`;
      }
      yield text;
    }
  }

  #familyOf({ name, kind }: Series): MetricMetadata {
    const family = descriptionOf(this.#descriptions, name) ?? {
      name,
      type: kindNames[kind] ?? "unknown",
      help: "",
      unit: "",
    };
    const suffix = suffixes[family.type];
    if (suffix === undefined) return family;
    return name.endsWith(suffix) && name !== suffix
      ? { ...family, name: name.slice(0, -suffix.length) }
      : { ...family, type: "unknown" };
  }

  #nanNote(bits: string): string {
    if (bits === this.#nanBits) return "";
    this.#nanBits = bits;
    return this.#note("nan", bits);
  }

  #note(kind: "nan" | "stale" | "histogram", text: string): string {
    return `# HELP mon_${kind}_${++this.#notes} ${escapedText(text)}\n`;
  }
}

function* nansOf(
  all: readonly ExportedSeries[],
): Generator<{ one: ExportedSeries; index: number; bits: string }> {
  for (const one of all)
    for (let index = 0; index < one.values.length; index++)
      if (Number.isNaN(one.values[index])) yield { one, index, bits: bitsAt(one.values, index) };
}

/** Formats a series with the `values` escaping, because promtool 2 cannot read quoted names and this escaping is reversible. */
function textOf({ series, labels }: ExportedSeries): string {
  return seriesText(series.name, labels, "values");
}

function declarationOf({ name, type, help, unit }: MetricMetadata): string {
  const family = metricNameText(name, "values");
  return [
    `# TYPE ${family} ${type}\n`,
    // Parsers reject a unit that is not the end of the name.
    unit !== "" && family.endsWith(`_${unit}`) ? `# UNIT ${family} ${unit}\n` : "",
    help === "" ? "" : `# HELP ${family} ${escapedText(help)}\n`,
  ].join("");
}

/** Prometheus multiplies the seconds by 1,000 and truncates. Where that would lose a millisecond, a tenth of one is added. */
function secondsText(timestampMs: number): string {
  const text = (timestampMs / 1_000).toFixed(3);
  return Math.trunc(Number(text) * 1_000) === timestampMs ? text : `${text}1`;
}
