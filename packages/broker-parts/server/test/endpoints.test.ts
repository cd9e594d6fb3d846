import { describe, expect, it } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { endpointsOf, type Listener } from "../src/access/endpoints.ts";

const plain: Listener = {
  address: "0.0.0.0",
  grpcPort: 7400,
  httpPort: 7480,
  machineHosts: ["10.0.0.5", "mon-1"],
  certificate: undefined,
  authorities: [],
};

describe("the endpoints of a broker", () => {
  it("are the machine's when it listens on all addresses, and otherwise the one that it listens on", () => {
    expect(endpointsOf(plain)).toMatchObject({ hosts: ["10.0.0.5", "mon-1"], isLoopback: false });
    expect(endpointsOf({ ...plain, address: "::1" })).toMatchObject({ hosts: ["::1"], isLoopback: true });
  });

  it("are those of its certificate with TLS, with the authority only if that has signed it", () => {
    const [signer, other] = [new TestAuthority(), new TestAuthority()];
    const certificate = Buffer.from(
      signer.issue(undefined, ["localhost", "mon.example.org", "mon-1"]).certificate,
    );
    const endpoints = (...authorities: TestAuthority[]) =>
      endpointsOf({
        ...plain,
        certificate,
        authorities: authorities.map((one) => Buffer.from(one.certificate)),
      });
    expect(endpoints(other, signer)).toMatchObject({
      hosts: ["mon-1", "mon.example.org", "localhost"],
      hasTls: true,
      authority: signer.certificate,
    });
    expect(endpoints(other).authority).toBe("");
  });
});
