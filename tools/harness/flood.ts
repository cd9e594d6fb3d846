/** How many reports of a flood were stored and refused. */
export interface Flooded {
  stored: number;
  refused: number;
}

const senders = 100;

/**
 * Sends reports from many concurrent senders until the signal aborts.
 *
 * @param report - sends reports with the given value; each value is used once
 * @param total - is updated after each response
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
