import "uplot/dist/uPlot.min.css";
import "./styles/tokens.css";
import "./styles/base.css";
import "./styles/sections.css";
import "./styles/section-charts.css";
import "./ui/ui.css";
import "./charts/chart.css";
import "./time/time.css";
import "./shell/shell.css";
import { render } from "preact";
import { AccessToken } from "./api/access-token.ts";
import { Broker } from "./api/broker.ts";
import { BrokerClock } from "./api/broker-clock.ts";
import { createConnection } from "./api/connection.ts";
import { HostChanges } from "./hosts/host-changes.ts";
import { App } from "./shell/app.tsx";

const token = new AccessToken(() => sessionStorage);
// Behind a proxy the broker's root is the directory of the page.
const connection = createConnection(new URL(".", location.href).href.replace(/\/$/, ""), token);
const broker = new Broker(connection.transport, (path, signal) => connection.fetch(path, { signal }));
const changes = new HostChanges(() => performance.now());

render(
  <App services={{ connection, token, broker, changes, clock: new BrokerClock(Date.now) }} />,
  document.getElementById("page")!,
);
