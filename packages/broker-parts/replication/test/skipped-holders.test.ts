import { expect, it } from "vitest";
import { skippedHolders } from "../src/read/skipped-holders.ts";
import { Topology } from "../src/topology.ts";
import { ringsOf } from "./support.ts";

it.each([
  { members: "abc", copies: 2, impaired: "c", absent: "", skipped: "c" },
  { members: "abc", copies: 2, impaired: "c", absent: "c", skipped: "c" },
  { members: "abc", copies: 2, impaired: "c", absent: "b", skipped: "" },
  { members: "abcde", copies: 2, impaired: "cd", absent: "", skipped: "c" },
  { members: "abc", copies: 1, impaired: "c", absent: "", skipped: "" },
  { members: "ab", copies: 2, impaired: "b", absent: "", skipped: "" },
])(
  "a read skips only the impaired members that it does not need (P5): %o",
  ({ members, copies, impaired, absent, skipped }) => {
    const holders = new Topology(ringsOf(members, 1, copies)).allHolders();
    expect(
      skippedHolders(
        holders,
        (id) => impaired.includes(id),
        (id) => absent.includes(id),
      ),
    ).toEqual([...skipped]);
  },
);
