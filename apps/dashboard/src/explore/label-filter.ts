/** A value that a label must have, or must not have. */
export interface LabelFilter {
  readonly label: string;
  readonly isNegated: boolean;
  readonly value: string;
}

/** Writes filters for the URL, such as `region=eu,code!=200`. */
export function filtersText(filters: readonly LabelFilter[]): string {
  const escaped = (text: string): string => text.replace(/[\\,=!]/g, "\\$&");
  const terms = filters.map(({ label, isNegated, value }) =>
    filterText({ label: escaped(label), isNegated, value: escaped(value) }),
  );
  return [...new Set(terms)].join(",");
}

export function filtersFrom(text: string | null): LabelFilter[] {
  const plain = (part: string): string => part.replace(/\\(.)/gs, "$1");
  return Array.from(
    (text ?? "").matchAll(/((?:\\.|[^\\,=!])+)(!?)=((?:\\.|[^\\,])*)/gs),
    ([, label, not, value]) => ({
      label: plain(label!),
      isNegated: not === "!",
      value: plain(value!),
    }),
  );
}

export function filterText({ label, isNegated, value }: LabelFilter): string {
  return `${label}${isNegated ? "!=" : "="}${value}`;
}
