import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

/** Accepts all open losses, of which there must be one at least. @returns their reasons */
export async function acceptLosses({ admin }: BrokerProcess): Promise<string[]> {
  const { losses } = await admin.getLosses({});
  const { accepted } = await admin.acceptLoss({ ids: losses.map(({ id }) => id) });
  return accepted.map(({ reason }) => reason);
}
