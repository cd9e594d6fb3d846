import { expect, it } from "vitest";
import { forgottenCommands } from "../bench/commands/monctl.ts";
import { forgottenRoutes } from "../bench/commands/routes.ts";

it("the benchmark of commands times each command and route, or gives a reason for leaving it out", () => {
  expect([...forgottenCommands(), ...forgottenRoutes()]).toEqual([]);
});
