import { AccessRole } from "@mon/proto";
import { expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";

const token = `mon_${"a".repeat(16)}_${"a".repeat(43)}`;
const asOwnAgent = { headers: { authorization: `Bearer ${token}` } };

it("a member keeps its own agent to itself, and gives it only the role agent", {
  timeout: 300_000,
}, async () => {
  await using broker = await BrokerProcess.start({
    args: ["--bootstrap", "--peer-port", "0"],
    env: { MON_AGENT_OWN_TOKEN: token },
  });
  const { monitor, admin } = broker;
  expect((await monitor.register({ hostId: "other" })).ring).toBeDefined();
  await admin.createToken({ role: AccessRole.ADMIN });
  await expect(monitor.register({ hostId: "other" })).rejects.toThrow("a token or a certificate is needed");
  const { brokerAddresses, ring } = await monitor.register({ hostId: "own" }, asOwnAgent);
  expect([brokerAddresses, ring]).toEqual([[], undefined]);
  await expect(admin.status({}, asOwnAgent)).rejects.toThrow("the role agent may not call");
});
