import type { ResultSeries } from "../../api/promql.ts";
import { figuresOf } from "../../charts/chart-data.ts";

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

/** Returns the one value that a stat, a gauge or a table shows for a series. The calculations are those of Grafana. */
export function calculate(series: ResultSeries, calculation: string): number | undefined {
  const numbers = series.values.filter((value) => !Number.isNaN(value));
  const [first] = numbers;
  if (first === undefined) return undefined;
  const { last = first, min = first, mean = first, max = first } = figuresOf(series);
  const variance = (): number => sum(numbers.map((value) => (value - mean) ** 2)) / numbers.length;
  const ranked = (share: number, round = Math.round): number =>
    Float64Array.from(numbers).sort()[round((numbers.length - 1) * share)]!;
  switch (calculation) {
    case "sum":
      return sum(numbers);
    case "delta":
      // A decrease is the reset of a counter.
      return sum(
        numbers
          .slice(1)
          .map((value, before) => (value < numbers[before]! ? value : value - numbers[before]!)),
      );
    case "diff":
      return last - first;
    case "diffperc":
      return (100 * (last - first)) / first;
    case "range":
      return max - min;
    case "count":
      return numbers.length;
    case "changeCount":
      return numbers.slice(1).filter((value, before) => value !== numbers[before]).length;
    case "distinctCount":
      return new Set(numbers).size;
    case "variance":
      return variance();
    case "stdDev":
      return Math.sqrt(variance());
    case "median":
      return (ranked(0.5, Math.floor) + ranked(0.5, Math.ceil)) / 2;
    default:
      return /^p\d/.test(calculation)
        ? ranked(Number(calculation.slice(1)) / 100)
        : ({ first, min, mean, max }[calculation] ?? last);
  }
}
