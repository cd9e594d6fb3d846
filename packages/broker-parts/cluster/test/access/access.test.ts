import * as proto from "@mon/proto";
import * as grpc from "@mon/proto/grpc";
import * as internal from "@mon/proto/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Access, hostRefusal } from "../../src/access/access.ts";
import { certifiedNameOf, uriOf } from "../../src/access/certified-name.ts";
import { GuessLimiter } from "../../src/access/guess-limiter.ts";
import { fitsPattern } from "../../src/access/host-pattern.ts";
import { audiences, type Role } from "../../src/access/role.ts";
import { createToken, type SecretRecord, type TokenGrant } from "../../src/access/token.ts";

const roles: readonly Role[] = ["agent", "reader", "admin", "metrics", "peer"];

interface ServiceLike {
  readonly kind: "service";
  readonly typeName: string;
  readonly methods: readonly { readonly name: string }[];
}

/** Every method that is in the wire contract. */
const methods = [proto, grpc, internal]
  .flatMap((contract): unknown[] => Object.values(contract))
  .filter((value): value is ServiceLike => (value as { kind?: string }).kind === "service")
  .flatMap(({ typeName, methods: own }) => own.map(({ name }) => `${typeName}/${name}`));

class GuardedPort {
  tokens: Map<string, SecretRecord & TokenGrant> | undefined = new Map();
  readonly members = new Set(["b1"]);
  isOpen = false;
  readonly access: Access = new Access({
    tokens: () => this.tokens,
    isMember: (nodeId) => this.members.has(nodeId),
    isOpen: () => this.isOpen,
    guesses: new GuessLimiter(),
  });

  /** Keeps a token. @returns its text */
  give(seed: number, grant: TokenGrant): string {
    const { text, id, secretHash } = createToken("mon", new Uint8Array(40).fill(seed));
    this.tokens?.set(id, { ...grant, secretHash });
    return text;
  }

  /** Admits a caller that must be admitted. */
  admitted(operation: string, token: string, nowMs = 0) {
    const principal = this.access.admit(operation, { address: "::1", token }, nowMs);
    if ("code" in principal) throw new Error(principal.reason);
    return principal;
  }
}

describe("methods", () => {
  it("each have an audience, and no audience is for a method that is not there", () => {
    const listed = [...audiences.keys()].filter((operation) => !operation.includes(" "));
    expect(listed.sort()).toEqual([...new Set(methods)].sort());
    expect(methods.length).toBeGreaterThan(10);
  });

  it.each(methods)("admit the roles that may call them, and no others: %s", (method) => {
    const port = new GuardedPort();
    const audience = audiences.get(method)!;
    for (const role of roles) {
      const credentials =
        role === "peer"
          ? { address: "::1", certified: { role, name: "b1" } }
          : { address: "::1", token: port.give(roles.indexOf(role) + 1, { role, hostPattern: "*" }) };
      const answer = port.access.admit(method, credentials, 0);
      const isExpected = audience === "anyone" || audience.includes(role);
      expect([role, "code" in answer ? answer.code : "in"]).toEqual([
        role,
        isExpected ? "in" : "PERMISSION_DENIED",
      ]);
    }
    const stranger = port.access.admit(method, { address: "::1" }, 0);
    expect("code" in stranger ? stranger.code : "in").toBe(audience === "anyone" ? "in" : "UNAUTHENTICATED");
  });

  it("that are not listed admit no caller", () => {
    const port = new GuardedPort();
    const admin = port.give(1, { role: "admin", hostPattern: "*" });
    const answer = port.access.admit("mon.v1.AdminService/Explode", { address: "::1", token: admin }, 0);
    expect(answer).toMatchObject({ code: "PERMISSION_DENIED" });
  });
});

describe("a token", () => {
  const report = "mon.v1.MonitorService/Report";

  it("is kept as a hash that does not reveal it", () => {
    const { text, ...kept } = createToken("mon", new Uint8Array(40).fill(7));
    expect(text).toMatch(/^mon_0707070707070707_[\w-]{43}$/);
    const secret = text.split("_").slice(2).join("_");
    expect(JSON.stringify(kept)).not.toContain(secret);
    expect(() => createToken("mon", new Uint8Array(16))).toThrow("expected 40 random bytes, got 16");
  });

  it("with another secret, or none, or of another kind, is none", () => {
    const port = new GuardedPort();
    const text = port.give(1, { role: "agent", hostPattern: "*" });
    for (const wrong of [
      `${text.slice(0, -1)}x`,
      text.slice(0, -1),
      `${text}=`,
      "",
      "mon_",
      text.toUpperCase(),
      text.replace("mon_", "monjoin_"),
    ]) {
      expect(port.access.admit(report, { address: wrong, token: wrong }, 0)).toMatchObject({
        code: "UNAUTHENTICATED",
      });
    }
  });

  it("ends when it expires or is revoked, in the middle of a stream", () => {
    const port = new GuardedPort();
    const text = port.give(1, { role: "agent", hostPattern: "web-*", expiresAtMs: 1_000 });
    const principal = port.admitted(report, text, 999);
    expect(port.access.recheck(principal, 999)).toBeUndefined();
    expect(port.access.readmit(report, principal, 999)).toBe(principal);
    expect(port.access.recheck(principal, 1_000)?.reason).toBe(
      "the token expired at 1970-01-01T00:00:01.000Z",
    );
    expect(port.access.admit(report, { address: "::1", token: text }, 1_000)).toMatchObject({
      code: "UNAUTHENTICATED",
    });
    port.tokens = new Map();
    expect(port.access.recheck(principal, 0)?.reason).toBe("the token was revoked");
    expect(port.access.readmit(report, principal, 0)).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("of one role does not open what is for another on the same connection", () => {
    const port = new GuardedPort();
    const agent = port.admitted(report, port.give(1, { role: "agent", hostPattern: "*" }));
    expect(port.access.readmit("mon.v1.AdminService/Leave", agent, 0)).toMatchObject({
      code: "PERMISSION_DENIED",
    });
  });

  it("is for the hosts of its pattern only", () => {
    const port = new GuardedPort();
    const principal = port.admitted(report, port.give(1, { role: "agent", hostPattern: "web-*" }));
    expect(hostRefusal(principal, "web-7")).toBeUndefined();
    expect(hostRefusal(principal, "db-1")).toEqual({
      code: "PERMISSION_DENIED",
      reason: "this caller may report for hosts that match web-*, and not for db-1",
    });
  });
});

describe("a certificate", () => {
  it("names its bearer by one URI", () => {
    for (const role of roles) {
      const uri = uriOf({ role, name: "web-1" });
      expect(certifiedNameOf(`DNS:a, URI:${uri}, IP Address:127.0.0.1`)).toEqual({ role, name: "web-1" });
    }
    expect(certifiedNameOf(`URI:${uriOf({ role: "agent", name: "web-*" })}`)).toEqual({
      role: "agent",
      name: "web-*",
    });
  });

  it("without a name, with two, or with an unknown role is refused", () => {
    for (const names of [
      undefined,
      "DNS:a",
      "URI:spiffe://mon/admin/a, URI:spiffe://mon/agent/a",
      "URI:spiffe://mon/root/a",
      "URI:spiffe://mon/peer/a",
      "URI:spiffe://mon/constructor/a",
      "URI:spiffe://mon/admin/",
      "URI:spiffe://mon/admin/a/b",
      'DNS:"URI:spiffe://mon/admin/a"',
      "URI:spiffe://mon/agent/*****",
    ]) {
      expect(certifiedNameOf(names)).toBeUndefined();
    }
  });

  it("of an agent is for the hosts that it names, and one of a broker holds while that is a member", () => {
    const port = new GuardedPort();
    const report = "mon.v1.MonitorService/Report";
    const agent = port.access.admit(
      report,
      { address: "::1", certified: { role: "agent", name: "web-1" } },
      0,
    );
    if ("code" in agent) throw new Error(agent.reason);
    expect([hostRefusal(agent, "web-1"), hostRefusal(agent, "web-2")?.code]).toEqual([
      undefined,
      "PERMISSION_DENIED",
    ]);
    const exchange = "mon.v1.RaftService/Exchange";
    const broker = (name: string) =>
      port.access.admit(exchange, { address: "::1", certified: { role: "peer", name } }, 0);
    expect(broker("b9")).toMatchObject({ code: "PERMISSION_DENIED" });
    const peer = broker("b1");
    if ("code" in peer) throw new Error(peer.reason);
    expect(port.access.recheck(peer, 0)).toBeUndefined();
    port.members.delete("b1");
    expect(port.access.recheck(peer, 0)).toMatchObject({ code: "PERMISSION_DENIED" });
  });
});

describe("a port that needs no token", () => {
  const leave = "mon.v1.AdminService/Leave";

  it("lets everybody do everything, whatever they show, until it is not", () => {
    const port = new GuardedPort();
    port.isOpen = true;
    const principal = port.admitted(leave, "mon_whatever");
    expect(principal).toMatchObject({ role: undefined, isUnchecked: true });
    expect(port.access.recheck(principal, 0)).toBeUndefined();
    port.isOpen = false;
    expect(port.access.recheck(principal, 0)).toMatchObject({ code: "UNAUTHENTICATED" });
    expect(port.access.readmit(leave, principal, 0)).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("refuses callers while the tokens are not known", () => {
    const port = new GuardedPort();
    port.isOpen = true;
    port.tokens = undefined;
    for (const token of [undefined, "mon_whatever"]) {
      expect(port.access.admit(leave, { address: "::1", token }, 0)).toMatchObject({ code: "UNAVAILABLE" });
    }
    expect(port.access.admit("GET /healthz", { address: "::1" }, 0)).not.toHaveProperty("code");
  });
});

describe("an address with wrong tokens", () => {
  it("has to wait after five failures in a minute, while the right token is accepted from it", () => {
    const port = new GuardedPort();
    const right = port.give(1, { role: "reader", hostPattern: "*" });
    const query = "mon.v1.QueryService/QueryLatest";
    for (let i = 0; i < 5; i++) port.access.admit(query, { address: "10.0.0.9", token: "wrong" }, i);
    for (const nowMs of [5, 1_000]) {
      expect(port.access.admit(query, { address: "10.0.0.9", token: "wrong" }, nowMs)).toEqual({
        code: "RESOURCE_EXHAUSTED",
        reason: "the token is not one of this cluster; too many wrong tokens came from this address",
        retryDelayMs: 1_004 - nowMs,
      });
      expect(port.access.admit(query, { address: "10.0.0.9", token: right }, nowMs)).not.toHaveProperty(
        "code",
      );
    }
    const stranger = { address: "10.0.0.8", token: "wrong" };
    expect(port.access.admit(query, stranger, 5)).toMatchObject({ code: "UNAUTHENTICATED" });
  });

  it("is told each time that its token has expired", () => {
    const port = new GuardedPort();
    const old = port.give(1, { role: "agent", hostPattern: "*", expiresAtMs: 1 });
    const show = () =>
      port.access.admit("mon.v1.MonitorService/Push", { address: "10.0.0.9", token: old }, 1);
    const reasons = Array.from({ length: 7 }, show).map((answer) => "code" in answer && answer.reason);
    for (const reason of reasons) expect(reason).toContain("the token expired at 1970-01-01T00:00:00.001Z");
  });

  it("waits twice as long with each further failure, five minutes at most, and starts again after a quiet minute", () => {
    const guesses = new GuessLimiter();
    let nowMs = 0;
    const waits: number[] = [];
    for (let i = 0; i < 16; i++) {
      guesses.failed("x", nowMs);
      waits.push(guesses.waitMs("x", nowMs));
      nowMs += waits.at(-1)!;
    }
    expect(waits).toEqual([0, 0, 0, 0, 1e3, 2e3, 4e3, 8e3, 16e3, 32e3, 64e3, 128e3, 256e3, 3e5, 3e5, 3e5]);
    guesses.failed("x", nowMs + 60_001);
    expect(guesses.waitMs("x", nowMs + 60_001)).toBe(0);
  });

  it("is one of 10,000 addresses that are remembered", () => {
    const guesses = new GuessLimiter({ addressesMax: 3, failuresMax: 1 });
    for (const address of ["a", "b", "c", "a", "d"]) guesses.failed(address, 0);
    expect(["a", "b", "c", "d"].map((address) => guesses.waitMs(address, 0) > 0)).toEqual([
      true,
      false,
      true,
      true,
    ]);
  });
});

it("patterns fit as the obvious regular expression says", () => {
  const letters = fc.string({ unit: fc.constantFrom("a", "b", "."), maxLength: 8 });
  const pattern = fc.string({ unit: fc.constantFrom("a", "b", ".", "*"), minLength: 1, maxLength: 6 });
  fc.assert(
    fc.property(pattern, letters, (glob, hostId) => {
      const obvious = new RegExp(`^${glob.replaceAll(".", "\\.").replaceAll("*", ".*")}$`);
      expect(fitsPattern(glob, hostId)).toBe(obvious.test(hostId));
    }),
    { numRuns: 5_000 },
  );
});

describe("wrong tokens", () => {
  it("keep an address waiting no longer when the clock is set back", () => {
    const guesses = new GuessLimiter();
    const month = 30 * 86_400_000;
    for (let i = 0; i < 6; i++) guesses.failed("::1", month);
    expect(guesses.waitMs("::1", month)).toBeGreaterThan(0);
    expect(guesses.waitMs("::1", 0)).toBe(0);
  });
});

it("admits an operator by a certificate", () => {
  const certified = certifiedNameOf("URI:spiffe://mon/operator/ann")!;
  const admit = (method: string) =>
    new GuardedPort().access.admit(`mon.v1.${method}`, { address: "::1", certified }, 0);
  expect(uriOf(certified)).toBe("spiffe://mon/operator/ann");
  expect(admit("AlertService/CreateSilence")).toMatchObject({ name: "certificate:ann" });
  expect(admit("AdminService/DeleteSeries")).toMatchObject({
    reason: expect.stringContaining("the role operator may not"),
  });
});
