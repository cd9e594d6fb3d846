// Template fragments that print an alert's value. The usual ones are easy to misread: `{{ $value }}` prints a million as
// `1e+06`, and `humanize` prints a half as `500m`.

/** Prints the value as a whole number, followed by the words that agree with it: `1 host is`, `2 hosts are`. */
export function counted(singular: string, plural: string): string {
  const whole = 'printf "%.0f" $value';
  return `{{ ${whole} }} {{ if eq (${whole}) "1" }}${singular}{{ else }}${plural}{{ end }}`;
}

/** Prints a ratio as a percentage. */
export const percentage: string =
  "{{ if lt $value 0.001 }}less than 0.1%{{ else }}{{ humanizePercentage $value }}{{ end }}";

/** Prints a number of seconds as a duration without a sign. */
export const duration: string = '{{ humanizeDuration $value | reReplaceAll "^-" "" }}';

/** Chooses a text by the sign of the value. */
export function bySign({ negative, positive }: Readonly<Record<"negative" | "positive", string>>): string {
  return `{{ if lt $value 0.0 }}${negative}{{ else }}${positive}{{ end }}`;
}
