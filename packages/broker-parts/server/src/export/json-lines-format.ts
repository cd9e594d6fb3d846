import { hostIdFromAddress } from "@mon/base/internal";
import { hostLabelNames } from "@mon/intake";
import type { ExportedSeries } from "./export-reader.ts";
import {
  bitsAt,
  type Descriptions,
  defaultNanBits,
  descriptionOf,
  type Format,
  histogramTextsOf,
  kindNames,
  numberText,
  piecesOf,
  samplesPerPiece,
  staleBits,
  timestampFormatter,
} from "./format.ts";

/** A line of native histograms ends when they have this many characters. */
const histogramsLength = 262_144;

/**
 * VictoriaMetrics's JSON lines. The field `mon`, which other readers ignore, has what labels and values cannot express.
 *
 * Values that JSON has no number for get lines of their own, because VictoriaMetrics 1.79 skips a whole line that has one.
 *
 * @see https://docs.victoriametrics.com/#json-line-format
 */
export class JsonLinesFormat implements Format {
  readonly mergesHosts = false;
  readonly head = "";
  readonly tail = "";
  readonly #descriptions: Descriptions;
  readonly #samplesPerLine: number;
  readonly #described = new Set<string>();
  readonly #timestampTexts = timestampFormatter(String);

  constructor(descriptions: Descriptions, samplesPerLineMax: number = samplesPerPiece) {
    this.#descriptions = descriptions;
    this.#samplesPerLine = Math.min(samplesPerLineMax, samplesPerPiece);
  }

  *write(section: readonly ExportedSeries[]): Generator<string> {
    for (const one of section) {
      const metric = one.labels.toJsonText();
      const identity = this.#identityOf(one);
      const lineOf = (samples: string, nan?: string): string => {
        const mon = JSON.stringify({ ...identity, nan, metadata: this.#newDescription(one.series.name) });
        return `{"metric":${metric},${samples}${mon === "{}" ? "" : `,"mon":${mon}`}}\n`;
      };
      for (const { timestampsMs, values } of piecesOf(one, this.#samplesPerLine)) {
        const times = this.#timestampTexts(timestampsMs);
        for (let start = 0, end = 0; start < values.length; start = end) {
          const bits = specialBitsAt(values, start);
          do end++;
          while (end < values.length && specialBitsAt(values, end) === bits);
          const isOddNan = Number.isNaN(values[start]) && bits !== staleBits && bits !== defaultNanBits;
          const samples = `"values":[${valuesText(values.subarray(start, end), bits)}],"timestamps":[${times.slice(start, end).join()}]`;
          yield lineOf(samples, isOddNan ? bits : undefined);
        }
      }
      for (const pairs of this.#histogramLists(one))
        yield lineOf(`"values":[],"timestamps":[],"histograms":[${pairs}]`);
    }
  }

  /** Yields the native histograms of each line, as pairs of a timestamp and an object. */
  *#histogramLists(one: ExportedSeries): Generator<string[]> {
    const pairs: string[] = [];
    let length = 0;
    for (const [timestampMs, json] of histogramTextsOf(one)) {
      pairs.push(`[${timestampMs},${json}]`);
      length += json.length;
      if (pairs.length < this.#samplesPerLine && length < histogramsLength) continue;
      yield pairs.splice(0);
      length = 0;
    }
    if (pairs.length > 0) yield pairs;
  }

  /** Returns the properties of a series that an import could not derive from its labels. */
  #identityOf({ hostId, series, labels }: ExportedSeries): object {
    const instanceIsHost = series.labels.every(({ name }) => name !== "instance");
    const named = hostLabelNames.map((name) => labels.get(name)).find((value) => value !== "") ?? "";
    return {
      host: instanceIsHost || hostIdFromAddress(named) !== hostId ? hostId : undefined,
      instanceIsHost: instanceIsHost || undefined,
      kind: kindNames[series.kind],
    };
  }

  /** Returns the description of a metric the first time that it is asked for. */
  #newDescription(seriesName: string): object | undefined {
    const description = descriptionOf(this.#descriptions, seriesName);
    if (description === undefined || this.#described.has(description.name)) return undefined;
    const { name, type, help, unit } = description;
    this.#described.add(name);
    return { name, type, help, unit };
  }
}

function specialBitsAt(values: Float64Array, index: number): string | undefined {
  return Number.isFinite(values[index]) ? undefined : bitsAt(values, index);
}

/** @param bits - the bit pattern that all values share, or undefined if they are finite */
function valuesText(values: Float64Array, bits: string | undefined): string {
  if (bits !== undefined)
    return new Array(values.length).fill(bits === staleBits ? "null" : `"${values[0]}"`).join();
  return values.some((value) => Object.is(value, -0)) ? Array.from(values, numberText).join() : values.join();
}
