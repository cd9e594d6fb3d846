import type { Availability } from "@mon/proto";

/** Formats availability percentages. They are rounded down, so that 99.9996 % is not shown as 100 %. */
export function availabilityText({ hourPercent, dayPercent, monthPercent }: Availability): string {
  const percent = (value: number): string => `${Math.floor(value * 1_000) / 1_000} %`;
  return `${percent(hourPercent)} of the past hour, ${percent(dayPercent)} of the day, ${percent(monthPercent)} of 30 days`;
}

/** Returns the availability percentages for `--json`; undefined if the broker did not report them. */
export function availabilityDocument(
  availability: Availability | undefined,
): Omit<Availability, "$typeName"> | undefined {
  if (availability === undefined) return undefined;
  const { hourPercent, dayPercent, monthPercent } = availability;
  return { hourPercent, dayPercent, monthPercent };
}
