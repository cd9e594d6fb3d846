import "uplot/dist/uPlot.min.css";
import "./styles/tokens.css";
import "./styles/page.css";
import "./styles/alerts.css";
import "./styles/hosts.css";
import "./styles/host-card.css";
import "./styles/charts.css";
import "./styles/intake.css";
import "./styles/cluster.css";
import "./styles/configuration.css";
import { render } from "preact";
import { AccessToken } from "./api/access-token.ts";
import { brokerAt } from "./api/broker.ts";
import { BrokerClock } from "./api/broker-clock.ts";
import { Page } from "./page/page.tsx";

const token = new AccessToken(() => sessionStorage);

render(
  <Page broker={brokerAt(location.origin, token)} token={token} clock={new BrokerClock(Date.now)} />,
  document.getElementById("page")!,
);
