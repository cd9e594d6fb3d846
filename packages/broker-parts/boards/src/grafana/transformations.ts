import { layoutLimits } from "../layout.ts";
import type { PanelSource } from "./display.ts";
import { type Fields, numberOf } from "./fields.ts";
import { matchesPattern } from "./names.ts";

/** Transformations that arrange, name or select columns, and change no value. */
const arranges =
  /^(?:merge|organize|joinByField|seriesToColumns|labelsToFields|sortBy|renameByRegex|filterFieldsByName)$/;

/** Returns the transformations of a panel that are switched on. */
export function transformationsOf(panel: Fields): Fields[] {
  return panel.objects("transformations").filter((each) => !each.flag("disabled"));
}

/** Whether a transformation reduces each series to a row, as a table of a board does. */
export function reducesSeries(transformation: Fields): boolean {
  return transformation.string("id") === "reduce" && transformation.string("options.mode") !== "reduceFields";
}

/** Whether Grafana shows arithmetic on the results instead of them. The panel's unit and thresholds then do not fit the results. */
export function replacesResults(panel: Fields): boolean {
  return transformationsOf(panel).some(
    (each) => each.flag("options.replaceFields") && /binary|unary/.test(each.string("options.mode")),
  );
}

export function reportTransformations({ panel, type, report }: PanelSource): void {
  for (const each of transformationsOf(panel)) {
    const id = each.string("id");
    // Outside a table, merged series would be reduced together.
    const keepsValues =
      type === "table" ? arranges.test(id) || reducesSeries(each) : arranges.test(id) && id !== "merge";
    (keepsValues ? report.style : report.meaning)(`transformations: ${id}`);
  }
}

/**
 * Follows the column of a query through the transformations.
 *
 * @returns its new name, if any, and whether it is removed, which is undefined if that depends on the data
 */
export function transformedColumn(
  transformations: readonly Fields[],
  original: readonly string[],
  hasFixedName: boolean,
): { renamed: string | undefined; isRemoved: boolean | undefined } {
  let renamed: string | undefined;
  let isKnown = true;
  for (const each of transformations) {
    const names = renamed === undefined ? original : [renamed];
    const own = (path: string): unknown => each.entries(path).find(([name]) => names.includes(name))?.[1];
    const isListed = (path: string, fallback: boolean): boolean | undefined => {
      const [listed, pattern] = [each.strings(`${path}.names`), each.string(`${path}.pattern`)];
      if (listed.length === 0 && pattern === "") return fallback;
      if (listed.some((name) => names.includes(name))) return true;
      return hasFixedName ? pattern !== "" && matchesPattern(pattern, names) : undefined;
    };
    const [isIncluded, isExcluded] = [isListed("options.include", true), isListed("options.exclude", false)];
    if (own("options.excludeByName") || isIncluded === false || isExcluded)
      return { renamed, isRemoved: true };
    isKnown &&= isIncluded !== undefined && isExcluded !== undefined;
    const name = own("options.renameByName");
    if (typeof name === "string" && name !== "") renamed = name;
  }
  return { renamed, isRemoved: isKnown ? false : undefined };
}

/** Whether the transformations leave the columns with names that {@link transformedColumn} can follow. */
export function keepsNames(transformations: readonly Fields[]): boolean {
  return transformations.every(
    (each) =>
      each.string("id") !== "renameByRegex" &&
      !each.flag("options.valueLabel") &&
      arranges.test(each.string("id")),
  );
}

/** Returns the labels that a table's transformations keep as columns, or none if they do not list them. */
export function labelsOf(transformations: readonly Fields[]): string[] {
  const option = (name: string) =>
    new Map(transformations.flatMap((each) => each.entries(`options.${name}`)));
  const [renamed, excluded] = [[...option("renameByName")], option("excludeByName")];
  const included = transformations
    .flatMap((each) => each.strings("options.include.names"))
    .map((name) => renamed.find(([, title]) => title === name)?.[0] ?? name);
  const ordered = [...option("indexByName")]
    .sort(([, a], [, b]) => (numberOf(a) ?? 0) - (numberOf(b) ?? 0))
    .map(([name]) => name);
  const labels = (included.length > 0 ? included : ordered).filter(
    (name) => !excluded.get(name) && !/^(?:Time|Value)\b/.test(name),
  );
  // A join numbers the columns that several queries have.
  return [...new Set(labels.map((name) => name.replace(/ \d+$/, "")))].slice(0, layoutLimits.panelItems);
}
