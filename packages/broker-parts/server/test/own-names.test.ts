import { describe, expect, it } from "vitest";
import { OwnNames } from "../src/ports/own-names.ts";

/** For *.example.org, mon-1.example.net and 10.0.0.7; its subject is subject.example.com. Its dates do not matter. */
const certificate = Buffer.from(`-----BEGIN CERTIFICATE-----
MIIByDCCAW6gAwIBAgIUY7FqywEQfbzzkqvtWRQHuTq14TMwCgYIKoZIzj0EAwIw
HjEcMBoGA1UEAwwTc3ViamVjdC5leGFtcGxlLmNvbTAgFw0yNjEyMjQxMzA5MTha
GA8yMTI2MTEzMDEzMDkxOFowHjEcMBoGA1UEAwwTc3ViamVjdC5leGFtcGxlLmNv
bTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABGfSTDo2ZV/X9mA1hH/HHYt9YsCZ
2deEjH+N3M/wPOr+rCu/nr1BFDFr1gSN8GpLmeAWSA/4yV2oDHHD9Rftmv+jgYcw
gYQwHQYDVR0OBBYEFGMO6YNK2NBIEqVat00fjjvN3PTCMB8GA1UdIwQYMBaAFGMO
6YNK2NBIEqVat00fjjvN3PTCMA8GA1UdEwEB/wQFMAMBAf8wMQYDVR0RBCowKIIN
Ki5leGFtcGxlLm9yZ4IRbW9uLTEuZXhhbXBsZS5uZXSHBAoAAAcwCgYIKoZIzj0E
AwIDSAAwRQIhAKElidXMPpmFXNR3VwS1nkcyPaeTnvuKNVB04Ba0G6WlAiBltXFG
prtd30dn/NPN2q5ZmX3DVjTlA/Nlke0Slyi0Ew==
-----END CERTIFICATE-----
`);

function allowed(names: OwnNames, hosts: readonly string[]): string[] {
  return hosts.filter((host) => names.allowsHost(host));
}

describe("a Host", () => {
  it("is taken when it is an address, localhost or the machine's, with or without a port", () => {
    const own = [
      "127.0.0.1:7480",
      "[::1]:7480",
      "::1:7480",
      "localhost",
      "LOCALHOST:80",
      "node-1",
      "Node-1.:7480",
    ];
    const others = ["", ".", "example.org", "node-1.evil.example", "localhost.evil.example", "node-1@evil"];
    expect(allowed(new OwnNames(["Node-1"]), [...own, ...others])).toEqual(own);
  });

  it("is taken when the certificate names it, as browsers read certificates", () => {
    const names = new OwnNames([]);
    names.setCertificate(certificate);
    const own = ["a.example.org:7480", "mon-1.example.net", "MON-1.EXAMPLE.NET."];
    const others = [
      "a.b.example.org",
      "example.org",

      "subject.example.com",
      "mon-2.example.net",
    ];
    expect(allowed(names, [...own, ...others])).toEqual(own);
  });

  it("is taken when it is a further name, until there are others", () => {
    const names = new OwnNames([]);
    names.setFurther(["mon.example.org", "*.mon.svc"]);
    const own = ["mon.example.org", "mon-0.mon.svc:7480"];
    expect(allowed(names, [...own, "a.mon-0.mon.svc", "mon.svc", ".mon.svc", "a.mon.example.org"])).toEqual(
      own,
    );
    names.setFurther(["other.example.org"]);
    expect(allowed(names, [...own, "other.example.org"])).toEqual(["other.example.org"]);
  });
});

it("an Origin is taken when it is the Host's, or a further name, as proxies may change the Host", () => {
  const names = new OwnNames(["node-1"]);
  names.setFurther(["mon.example.org"]);
  const pairs: [string, string | undefined, boolean][] = [
    ["http://127.0.0.1:7480", "127.0.0.1:7480", true],
    ["https://node-1", "Node-1", true],
    ["https://mon.example.org", "10.0.0.7:7480", true],
    ["http://127.0.0.1:8080", "127.0.0.1:7480", false],
    ["https://evil.example", "mon.example.org", false],
    ["null", "mon.example.org", false],
    ["http://node-1", undefined, false],
  ];
  for (const [origin, host, isTaken] of pairs)
    expect([origin, names.allowsOrigin(origin, host)]).toEqual([origin, isTaken]);
});
