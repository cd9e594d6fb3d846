import "./hosts.css";
import type { VNode } from "preact";
import { useRoute } from "../shell/router.ts";
import { HostList } from "./host-list.tsx";
import { HostPage } from "./host-page.tsx";

/** The views at `#/hosts` and `#/hosts/<id>`. */
export function HostsView(): VNode {
  const [, hostId] = useRoute().segments;
  return hostId === undefined ? <HostList /> : <HostPage key={hostId} hostId={hostId} />;
}
