import type { Command } from "commander";
import type { Choose } from "../context.ts";
import { examples } from "../help.ts";
import { addHostForce } from "./host-force.ts";
import { addHostList } from "./host-list.ts";
import { addHostAdd, addHostMaintain, addHostRemove } from "./host-registration.ts";
import { addHostScan, addHostScans } from "./host-scan.ts";
import { addHostShow } from "./host-show.ts";
import { addHostWatch } from "./host-watch.ts";

/** Adds `hosts` and its subcommands. They cover both hosts that have stored data and hosts that brokers watch. */
export function addHosts(program: Command, choose: Choose): void {
  const hosts = program
    .command("hosts")
    .summary("hosts: list, state, scans, registration")
    .description(
      "Lists hosts, shows their states and changes, scans for agents, and registers hosts that do not report.",
    )
    .addHelpText(
      "after",
      examples(
        "monctl hosts --state down",
        "monctl hosts show web-1",
        "monctl hosts watch",
        "monctl hosts scan 10.0.0.0/16",
        "monctl hosts maintain web-1 --for 2h --reason 'new disks'",
      ),
    );
  addHostList(hosts, choose);
  addHostShow(hosts, choose);
  addHostWatch(hosts, choose);
  addHostScan(hosts, choose);
  addHostScans(hosts, choose);
  addHostAdd(hosts, choose);
  addHostRemove(hosts, choose);
  addHostMaintain(hosts, choose);
  addHostForce(hosts, choose);
}
