import { AuditLog } from "@mon/rpc";
import { AccessControl } from "../../src/access/access-control.ts";

const access = new AccessControl({
  cluster: undefined,
  adminToken: undefined,
  isGuarded: false,
  audit: new AuditLog({ info() {}, warn() {} }, () => 0),
  now: () => 0,
});

/** Lets everybody do everything. */
export const admitAll: AccessControl["admit"] = (operation, request) => access.admit(operation, request);
