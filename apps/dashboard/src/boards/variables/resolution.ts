import type { BoardVariable } from "@mon/proto";
import { type Binding, interpolatePattern, interpolateQuery, referencesIn } from "./interpolation.ts";

/** The choice "All", as Grafana writes it in a URL. */
export const ALL = "$__all";

export interface ResolvedVariable extends Binding {
  readonly options: readonly string[];
  /** Why the options could not be loaded. */
  readonly problem?: string;
}

export type ResolvedVariables = ReadonlyMap<string, ResolvedVariable>;

/** Loads the options of a variable whose source is a label or a query. */
type OptionLoader = (variable: BoardVariable, query: string) => Promise<readonly string[]>;

const collator = new Intl.Collator("en", { numeric: true });

/** Returns the name of a variable's parameter in the URL. */
export function paramOf(name: string): string {
  return `var-${name}`;
}

function dependenciesOf({ query, pattern }: BoardVariable): string[] {
  return referencesIn(`${query} ${pattern}`);
}

/** Returns the names of the variables whose options depend on one, directly or indirectly. */
export function dependentsOf(name: string, variables: readonly BoardVariable[]): string[] {
  const found = new Set([name]);
  for (const known of found)
    for (const each of variables) if (dependenciesOf(each).includes(known)) found.add(each.name);
  return [...found].slice(1);
}

/** Loads the options of each variable after those that it depends on, and applies the choices in the URL. */
export async function resolveVariables(
  variables: readonly BoardVariable[],
  params: URLSearchParams,
  load: OptionLoader,
): Promise<ResolvedVariables> {
  const resolved = new Map<string, ResolvedVariable>();
  const resolve = async (variable: BoardVariable): Promise<ResolvedVariable> => {
    const chosen = params.getAll(paramOf(variable.name));
    if (variable.source === "list") return bind(variable, variable.values, chosen);
    try {
      const found = await load(variable, interpolateQuery(variable.query, resolved));
      const options = matching(found, interpolatePattern(variable.pattern, resolved));
      // A query may have sorted its results on purpose.
      return bind(variable, variable.source === "label" ? options.sort(collator.compare) : options, chosen);
    } catch (error) {
      return { ...bind(variable, [], chosen), problem: Object(error).rawMessage ?? Object(error).message };
    }
  };
  let pending = variables;
  while (pending.length > 0) {
    const ready = pending.filter((each) => !pending.some(({ name }) => dependenciesOf(each).includes(name)));
    // In a cycle, the first variable is resolved without the others.
    const batch = ready.length > 0 ? ready : pending.slice(0, 1);
    await Promise.all(batch.map(async (each) => resolved.set(each.name, await resolve(each))));
    pending = pending.filter((each) => !batch.includes(each));
  }
  return resolved;
}

function matching(options: readonly string[], pattern: string): string[] {
  const expression = new RegExp(pattern);
  const kept = options.flatMap((option) => {
    const match = expression.exec(option);
    return match === null ? [] : (match.groups?.value ?? match[1] ?? option);
  });
  return [...new Set(kept)];
}

/** A choice in the URL holds even if it is not an option, so that a link never shows another host than it names. */
function bind(
  variable: BoardVariable,
  options: readonly string[],
  chosen: readonly string[],
): ResolvedVariable {
  const wanted = chosen.length > 0 ? chosen : variable.defaults.filter((value) => options.includes(value));
  if (variable.offersAll && (wanted.length === 0 || wanted.includes(ALL)))
    return { options, values: options, isAll: true, verbatim: variable.allPattern || undefined };
  const values = wanted.length === 0 ? options.slice(0, 1) : variable.multiple ? wanted : wanted.slice(0, 1);
  const isAuthored = variable.source === "list" && !variable.multiple && options.includes(values[0]!);
  return { options, values, verbatim: isAuthored ? values[0] : undefined };
}
