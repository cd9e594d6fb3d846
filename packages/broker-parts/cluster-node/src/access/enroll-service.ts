import { Code, ConnectError, type ServiceImpl } from "@connectrpc/connect";
import type { EnrollService } from "@mon/proto";
import type { EnrollPeerService } from "@mon/proto/internal";
import { connectionKey } from "@mon/rpc";
import type { PeerGate } from "../peers/peer-gate.ts";
import type { Enrolment } from "./enrolment.ts";

/** `mon.v1.EnrollService`. */
export function createEnrollService(enrolment: Enrolment): ServiceImpl<typeof EnrollService> {
  return {
    enroll: (request, { values }) =>
      enrolment.enrol(request, values.get(connectionKey).caller?.address ?? ""),
  };
}

/** `mon.v1.EnrollPeerService`. */
export function createEnrollPeerService(
  enrolment: Enrolment,
  gate: PeerGate,
): ServiceImpl<typeof EnrollPeerService> {
  return {
    getAuthority({ nodeId }, context) {
      gate.assertMember(context, nodeId);
      return { certificate: enrolment.ownAuthority ?? "" };
    },

    async enrollFor({ nodeId, address, request }, context) {
      gate.assertMember(context, nodeId);
      if (request === undefined) throw new ConnectError("request: missing", Code.InvalidArgument);
      return { response: await enrolment.enrolHere(request, address) };
    },
  };
}
