import { expect, it } from "vitest";
import { ConfigSection } from "../src/config-section.ts";

it("collects the findings of all sections, and has none for an empty field", () => {
  const file = ConfigSection.parse("jobs: [{ a: [1], b: [], c: }]");
  const [job] = file.sections("jobs");
  for (const name of ["a", "b", "c", "d"]) job!.skip("unsupported", name, "no");
  job!.note("works", "", "yes");
  job!.refuseUnread();
  expect(file.findings).toEqual([
    { kind: "unsupported", field: "jobs[0].a", message: "no" },
    { kind: "works", field: "jobs[0]", message: "yes" },
  ]);
});

it("resolves and collects file names", () => {
  const file = ConfigSection.parse("{ tls: { ca: ./ca.pem }, rules: [/r/*.yml] }", { directory: "/etc" });
  expect(file.section("tls").file("ca")).toBe("/etc/ca.pem");
  expect(file.files("rules")).toEqual(["/r/*.yml"]);
  expect(ConfigSection.parse("a: ./b").file("a")).toBe("b");
  expect(file.file("missing")).toBeUndefined();
  expect(file.references.map(({ field }) => field)).toEqual(["tls.ca", "rules[0]"]);
});
