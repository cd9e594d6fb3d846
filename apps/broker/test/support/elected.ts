import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

/** Returns the elected replica of each HA pair, as a broker sees it. */
export async function electedAt({ httpUrl }: BrokerProcess): Promise<string[]> {
  const response = await fetch(`${httpUrl}/api/v1/status/ha`);
  const { data } = (await response.json()) as { data: { groups: { elected: string }[] } };
  return data.groups.map(({ elected }) => elected);
}
