import type { Histogram } from "@mon/promql/histograms";
import { formatHistogram } from "@mon/promql/internal";
import { type Functions, NamedValue, type Struct } from "./value.ts";

/** A native histogram as the `$value` of a template. */
export class HistogramValue extends NamedValue {
  readonly typeName = "*histogram.FloatHistogram";
  readonly underlying: Struct;
  readonly #histogram: Histogram;

  constructor(histogram: Histogram) {
    super();
    const { count, sum, zeroCount, layout } = histogram;
    this.#histogram = histogram;
    this.underlying = {
      Count: count,
      Sum: sum,
      Schema: BigInt(layout.schema),
      ZeroCount: zeroCount,
      ZeroThreshold: layout.zeroThreshold,
    };
  }

  protected methods(): Functions {
    return { String: () => formatHistogram(this.#histogram) };
  }
}
