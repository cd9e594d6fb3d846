import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { statisticsOf } from "./chart-data.ts";
import { messages } from "./messages.ts";
import { notableLines } from "./notable.ts";
import type { PlotModel } from "./plot-options.ts";

const ROWS_MAX = 24;

/** The values of a chart as a table for screen readers, at evenly spaced timestamps that have values and at the extremes. */
export function ChartValues({ title, model }: { title: string; model: PlotModel }): VNode {
  const t = useMessages(messages);
  const { timesMs, lines, format, unit } = model;
  const filled = [...timesMs.keys()].filter((index) =>
    lines.some(({ values }) => typeof values[index] === "number"),
  );
  const stride = Math.ceil(filled.length / ROWS_MAX);
  const extremes = new Set(
    notableLines(lines, ROWS_MAX).flatMap(({ values }) => {
      const { min, max } = statisticsOf(values);
      return [values.lastIndexOf(min), values.lastIndexOf(max)];
    }),
  );
  const indexes = filled.filter(
    (index, place) => extremes.has(index) || (filled.length - 1 - place) % stride === 0,
  );
  return (
    <div class="hidden">
      <table>
        <caption>{t.values(title)}</caption>
        <thead>
          <tr>
            <th scope="col">{t.time}</th>
            {lines.map(({ name }, column) => (
              <th key={column} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {indexes.map((index, row) => (
            <tr key={row}>
              <th scope="row">
                <time dateTime={new Date(timesMs[index]!).toISOString()}>
                  {format.dateTime(timesMs[index]!, true)}
                </time>
              </th>
              {lines.map(({ values, notation }, column) => (
                <td key={column}>
                  <data value={values[index] ?? undefined}>
                    {format.value(values[index], unit, notation)}
                  </data>
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
