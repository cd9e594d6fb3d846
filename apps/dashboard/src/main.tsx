import "uplot/dist/uPlot.min.css";
import "./styles/tokens.css";
import "./styles/base.css";
import "./ui/ui.css";
import "./charts/chart.css";
import "./time/time.css";
import "./shell/shell.css";
import { render } from "preact";
import { BrokerClock } from "./api/broker-clock.ts";
import { createConnection } from "./api/connection.ts";
import { Session } from "./api/session.ts";
import { restoreRoute } from "./api/sign-in-proxy.ts";
import { App } from "./shell/app.tsx";

// Behind a proxy the broker's root is the directory of the page.
const baseUrl = new URL(".", location.href).href.replace(/\/$/, "");
const session = new Session(baseUrl);
const connection = createConnection(baseUrl, session);
session.followOtherTabs();
restoreRoute();

render(
  <App services={{ connection, session, clock: new BrokerClock(Date.now) }} />,
  document.getElementById("page")!,
);
