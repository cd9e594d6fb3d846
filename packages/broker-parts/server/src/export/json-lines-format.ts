import { HostNames, hostLabelNames } from "@mon/intake";
import type { ExportedSeries } from "./export-reader.ts";
import {
  bitsAt,
  type Descriptions,
  defaultNanBits,
  descriptionOf,
  type Format,
  kindNames,
  numberText,
  piecesOf,
  samplesPerPiece,
  staleBits,
  timestampFormatter,
} from "./format.ts";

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
  readonly #hosts = new HostNames();
  readonly #timestampTexts = timestampFormatter(String);

  constructor(descriptions: Descriptions, samplesPerLineMax: number = samplesPerPiece) {
    this.#descriptions = descriptions;
    this.#samplesPerLine = Math.min(samplesPerLineMax, samplesPerPiece);
  }

  *write(section: readonly ExportedSeries[]): Generator<string> {
    for (const one of section) {
      const metric = one.labels.toJsonText();
      const identity = this.#identityOf(one);
      for (const { timestampsMs, values } of piecesOf(one, this.#samplesPerLine)) {
        const times = this.#timestampTexts(timestampsMs);
        for (let start = 0, end = 0; start < values.length; start = end) {
          const bits = specialBitsAt(values, start);
          do end++;
          while (end < values.length && specialBitsAt(values, end) === bits);
          const isOddNan = Number.isNaN(values[start]) && bits !== staleBits && bits !== defaultNanBits;
          const metadata = this.#newDescription(one.series.name);
          const mon = JSON.stringify({ ...identity, nan: isOddNan ? bits : undefined, metadata });
          const samples = `"values":[${valuesText(values.subarray(start, end), bits)}],"timestamps":[${times.slice(start, end).join()}]`;
          yield `{"metric":${metric},${samples}${mon === "{}" ? "" : `,"mon":${mon}`}}\n`;
        }
      }
    }
  }

  /** Returns the properties of a series that an import could not derive from its labels. */
  #identityOf({ hostId, series, labels }: ExportedSeries): object {
    const instanceIsHost = series.labels.every(({ name }) => name !== "instance");
    const named = hostLabelNames.map((name) => labels.get(name)).find((value) => value !== "") ?? "";
    return {
      host: instanceIsHost || this.#hosts.idOf(named) !== hostId ? hostId : undefined,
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
