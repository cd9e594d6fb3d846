import "uplot/dist/uPlot.min.css";
import "./styles/tokens.css";
import "./styles/base.css";
import "./ui/ui.css";
import "./charts/chart.css";
import "./time/time.css";
import "./shell/shell.css";
import { render } from "preact";
import { AccessToken } from "./api/access-token.ts";
import { BrokerClock } from "./api/broker-clock.ts";
import { createConnection } from "./api/connection.ts";
import { App } from "./shell/app.tsx";

const token = new AccessToken(() => sessionStorage);
// Behind a proxy the broker's root is the directory of the page.
const connection = createConnection(new URL(".", location.href).href.replace(/\/$/, ""), token);

render(
  <App services={{ connection, token, clock: new BrokerClock(Date.now) }} />,
  document.getElementById("page")!,
);
