/** What became of the reports of a flood. */
export interface Flooded {
  stored: number;
  refused: number;
}

const senders = 100;

/**
 * Reports without end, many reports at a time, until the signal aborts.
 *
 * @param report - sends some reports of a value; each value is sent once
 * @param total - counts them meanwhile
 */
export async function flood(
  report: (
    value: number,
  ) => Promise<{ readonly reportsStored: number; readonly refusals: readonly unknown[] }>,
  total: Flooded,
  signal: AbortSignal,
): Promise<void> {
  const send = async (first: number): Promise<void> => {
    for (let value = first; !signal.aborted; value += senders) {
      const { reportsStored, refusals } = await report(value);
      total.stored += reportsStored;
      total.refused += refusals.length;
    }
  };
  await Promise.all(Array.from({ length: senders }, (_, i) => send(i)));
}
